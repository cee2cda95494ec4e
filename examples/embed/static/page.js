import { session } from "/chat/ui.js";

/** The elements of this page that show messages. */
export const chats = document.querySelectorAll("chat-room, chat-app, chat-popup");

export const isSeller = document.documentElement.hasAttribute("data-seller");

/** orderOf returns the order in the data of a room. A room for help has none. */
export const orderOf = (room) => (room?.data ? JSON.parse(room.data) : undefined);

/** blocksBuyer reports whether the seller has blocked a buyer, whose offers are then hidden. */
export const blocksBuyer = (room) => isSeller && room.otherMembers.some((user) => session.mirror.blocked.includes(user));

export const cloneTemplate = (selector) => document.querySelector(selector).content.firstElementChild.cloneNode(true);

/** post returns the text of the response, or throws it as an error. */
export async function post(path, values) {
  const response = await fetch(path, { method: "POST", body: new URLSearchParams(values) });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

/** onPress runs one request at a time for a button, and shows its error. */
export function onPress(button, request) {
  button.addEventListener("click", async () => {
    if (button.ariaBusy) return;
    button.ariaBusy = "true"; // a disabled button would lose the focus
    await request().catch((err) => alert(err.message));
    button.ariaBusy = null;
  });
}
