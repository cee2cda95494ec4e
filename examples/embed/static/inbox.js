import { blocksBuyer, orderOf } from "./page.js";

const hasOffer = (room) => !!orderOf(room)?.offer && !blocksBuyer(room);

// Each order in a list shows its status.
function statusLabel(room) {
  const order = orderOf(room);
  if (!order) return;

  const label = Object.assign(document.createElement("span"), { className: "label", textContent: "Open" });
  if (hasOffer(room)) label.textContent = "Offer is waiting";
  if (blocksBuyer(room)) label.textContent = "Buyer is blocked";
  if (order.isClosed) label.textContent = "Closed";
  label.classList.toggle("urgent", hasOffer(room));
  return label;
}
for (const list of document.querySelectorAll("chat-app, chat-popup")) list.roomLabel = statusLabel;

// One function filters the list, and the badge of its button.
const filters = { all: undefined, offers: hasOffer };
const filterButtons = document.querySelectorAll(".filters button");
for (const button of filterButtons) {
  button.querySelector("chat-unread").filter = filters[button.value];
  button.addEventListener("click", () => {
    document.querySelector("chat-app").filter = filters[button.value];
    for (const other of filterButtons) other.ariaPressed = other === button;
  });
}

// A saved reply goes into the field, where the seller can change it. The space
// separates it from an earlier text; the chat trims a message before it sends it.
for (const button of document.querySelectorAll("[data-reply]")) {
  button.addEventListener("click", () => button.parentElement.insertText(` ${button.dataset.reply}`));
}
