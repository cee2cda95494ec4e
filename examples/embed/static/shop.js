import { logout, registerCard, session } from "/chat/ui.js";

// The chat finds its user by the cookie of the shop, so it needs no setup.
registerCard("order", ({ id, item }) => {
  const card = cloneTemplate("#order-card");
  card.querySelector(".picture").textContent = item.picture;
  card.querySelector("span").textContent = `${item.name} for ${item.price}`;
  Object.assign(card.querySelector("a"), { href: `/orders/${id}`, textContent: `Order ${id} is placed` });
  return card;
});

registerCard("offer", ({ order }, message) => {
  const card = cloneTemplate("#offer-card");
  card.querySelector("b").textContent = message.text;
  card.querySelector("span").textContent = `for order ${order}`;
  return card;
});

function cloneTemplate(selector) {
  return document.querySelector(selector).content.firstElementChild.cloneNode(true);
}

async function post(path, values) {
  const response = await fetch(path, { method: "POST", body: new URLSearchParams(values) });
  if (!response.ok) throw new Error(await response.text());
}

// The buyer makes an offer with a button in the composer.
const dialog = document.querySelector("#offer");
document.querySelector("#make-offer")?.addEventListener("click", () => dialog.showModal());
dialog?.addEventListener("submit", ({ target: form }) => {
  post(`/orders/${form.dataset.order}/offers`, new FormData(form)).catch((err) => alert(err.message));
});

// The seller accepts it in the menu of its message.
if (document.documentElement.hasAttribute("data-seller")) {
  for (const element of document.querySelectorAll("chat-room, chat-app, chat-popup")) {
    element.messageActions = (message) => {
      if (message.type !== "offer" || message.sender === session.user) return [];
      const { order, euros } = JSON.parse(message.data);
      return [{ label: "Accept the offer", run: () => post(`/orders/${order}/offers`, { euros }) }];
    };
  }
}

// The conversation with the assistant begins when the buyer opens the popup.
document.querySelector("chat-popup")?.addEventListener("chat-missing-room", (e) => e.detail.waitUntil(post("/help")));

// The next user of this browser must not find the drafts of the last one.
document.querySelector("[action='/logout']").addEventListener("submit", logout);
