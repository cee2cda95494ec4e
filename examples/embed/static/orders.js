import { registerCard, session } from "/chat/ui.js";
import { chats, cloneTemplate, isSeller, onPress, orderOf, post } from "./page.js";

registerCard("order", ({ id, number, item }) => {
  const card = cloneTemplate("#order-card");
  card.querySelector(".picture").textContent = item.picture;
  card.querySelector("span").textContent = `${item.name}, listed at ${item.price}`;
  Object.assign(card.querySelector("a"), { href: `/orders/${id}`, textContent: `Order ${number} is placed` });
  return card;
});

// The seller accepts an offer with a button in its card.
registerCard("offer", (offer, message, { signal }) => {
  const card = cloneTemplate("#offer-card");
  card.querySelector("b").textContent = message.text;

  // The data of the room says which offer is open. The server checks that again.
  const button = card.querySelector("button");
  const update = () => {
    const order = orderOf(session.mirror?.get(message.roomId)?.room);
    card.querySelector("span").textContent = order ? `for order ${order.number}` : "";
    button.hidden = !isSeller || JSON.stringify(order?.offer) !== JSON.stringify(offer);
  };
  signal.addEventListener("abort", session.subscribe(update));
  update();

  onPress(button, () => post(`/orders/${offer.order}/accept`, { offer: message.data }));
  return card;
});

registerCard("status", (_, { text }) => Object.assign(document.createElement("i"), { textContent: text }));

// A closed order has a notice in place of its message field.
function closedNotice(room) {
  const order = orderOf(room);
  if (!order?.isClosed) return;

  const notice = cloneTemplate("#closed-notice");
  onPress(notice.querySelector("button"), () => post(`/orders/${order.id}/reopen`));
  return notice;
}
for (const chat of chats) chat.readOnlyNotice = closedNotice;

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
