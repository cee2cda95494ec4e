import { logout, registerCard } from "/chat/ui.js";

// The chat finds its user by the cookie of the shop, so it needs no setup.
registerCard("order", ({ id, item }) => {
  const card = document.querySelector("#order-card").content.firstElementChild.cloneNode(true);
  card.querySelector(".picture").textContent = item.picture;
  card.querySelector("span").textContent = `${item.name} for ${item.price}`;
  Object.assign(card.querySelector("a"), { href: `/orders/${id}`, textContent: `Order ${id} is placed` });
  return card;
});

// The next user of this browser must not find the drafts of the last one.
document.querySelector("[action='/logout']").addEventListener("submit", logout);
