import { chats, cloneTemplate, post } from "./page.js";

// The translations that the user has asked for, by their original texts. The chat
// calls the renderer again for each change of a message, even for a reaction.
const translations = new Map();

function showTranslation({ text }) {
  if (!translations.has(text)) return;

  const footer = cloneTemplate("#translation");
  footer.querySelector("span").textContent = translations.get(text);
  return footer;
}

/** If translate fails, the chat shows the error in a dialog. */
async function translate(text) {
  translations.set(text, await post("/translate", { text }));
  for (const chat of chats) chat.messageFooter = showTranslation; // each assignment draws the footers again
}

for (const chat of chats) {
  chat.messageActions = ({ text, type }) => [text && !type && { label: "Translate", run: () => translate(text) }];
}
