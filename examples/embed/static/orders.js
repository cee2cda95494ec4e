import { registerCard, session } from "/chat/ui.js";
import { blocksBuyer, chats, cloneTemplate, isSeller, onPress, orderOf, post } from "./page.js";

registerCard("order", ({ id, number, item }) => {
  const card = cloneTemplate("#order-card");
  card.querySelector(".picture").textContent = item.picture;
  card.querySelector("span").textContent = `${item.name}, listed at ${item.price}`;
  Object.assign(card.querySelector("a"), { href: `/orders/${id}`, textContent: `Order ${number} is placed` });
  return card;
});

const outcomes = { accepted: "Accepted", replaced: "Replaced by a newer offer", ended: "Ended with the order" };

// When the shop edits the card of an offer, the chat calls this renderer again.
registerCard("offer", (offer, message, { signal }) => {
  const card = cloneTemplate("#offer-card");
  card.classList.add(offer.outcome ?? "open");
  card.querySelector("b").textContent = `Offer: ${offer.price}`;
  card.querySelector("span").textContent = outcomes[offer.outcome] ?? (isSeller ? "Waiting for you" : "Waiting for the seller");

  // The seller accepts with a button. The data of the room says which offer is
  // open, and the server checks that again.
  const button = card.querySelector("button");
  const update = () => {
    const open = orderOf(session.mirror?.get(message.roomId)?.room)?.offer;
    button.hidden = !isSeller || open?.number !== offer.number || open.price !== offer.price;
  };
  signal.addEventListener("abort", session.subscribe(update));
  update();

  onPress(button, () => post(`/orders/${offer.order}/accept`, { offer: message.data }));
  return card;
});

registerCard("status", (_, { text }) => Object.assign(document.createElement("i"), { textContent: text }));

// A closed order has a notice in place of its message field. The field and the
// buttons above it also vanish if the seller blocks the buyer.
function readOnlyNotice(room) {
  const order = orderOf(room);
  if (order?.isClosed) return notice("#closed-notice", `/orders/${order.id}/reopen`);
  if (order && blocksBuyer(room)) return notice("#blocked-notice", `/orders/${order.id}/close`);
}
for (const chat of chats) chat.readOnlyNotice = readOnlyNotice;

function notice(template, path) {
  const box = cloneTemplate(template);
  onPress(box.querySelector("button"), () => post(path));
  return box;
}

// The page of an order follows its total.
const pageOrder = document.querySelector("[data-order]")?.dataset.order;
session.subscribe(() => {
  const order = pageOrder && orderOf(session.mirror?.rooms.find((r) => r.room.key === `order:${pageOrder}`)?.room);
  if (order) document.querySelector("#total").textContent = order.total;
});

// The seller closes the order of the page, or the one that is open in the inbox.
const closeButton = document.querySelector("#close-order");
if (closeButton) {
  const app = document.querySelector("chat-app");
  const openOrder = () => pageOrder ?? orderOf(session.mirror?.get(app.room ?? "")?.room)?.id;
  const update = () => (closeButton.hidden = !openOrder());
  session.subscribe(update);
  app?.addEventListener("chat-open", () => queueMicrotask(update)); // app.room changes after the event
  onPress(closeButton, () => post(`/orders/${openOrder()}/close`));
}

// The buyer makes an offer with a button in the composer. The dialog stays open
// until the shop has accepted the request.
const dialog = document.querySelector("#offer");
document.querySelector("#make-offer")?.addEventListener("click", () => dialog.showModal());
document.querySelector("#cancel-offer")?.addEventListener("click", () => dialog.close());
dialog?.addEventListener("close", () => {
  dialog.querySelector("form").reset();
  dialog.querySelector(".error").textContent = "";
});
dialog?.addEventListener("submit", async (e) => {
  e.preventDefault();
  const form = e.target;
  const error = form.querySelector(".error");
  if (form.ariaBusy) return;

  form.ariaBusy = "true";
  error.textContent = "";
  try {
    await post(`/orders/${pageOrder}/offers`, new FormData(form));
    dialog.close();
  } catch (err) {
    error.textContent = err.message;
  }
  form.ariaBusy = null;
});
