/**
 * This module defines the elements of the chat for web pages. A server can
 * import it too, and nothing happens there.
 *
 * @module
 */
import type { TitleDetail } from "./chatapp.ts";
import type { OpenDetail } from "./roomlist.ts";

export { registerCard, type Card, type CardRenderer } from "./cards.ts";
export { ChatApp, type TitleDetail } from "./chatapp.ts";
export { ChatRoom } from "./chatroom.ts";
export { ChatRoomList } from "./chatroomlist.ts";
export { ChatUnread } from "./chatunread.ts";
export { addStrings, t, type Strings } from "./locale.ts";
export type { MenuItem } from "./menu.ts";
export type { OpenDetail } from "./roomlist.ts";
export { configure, logout, session, type Configuration } from "./session.ts";

declare global {
  // The events bubble, so any element and the document can listen for them.
  interface GlobalEventHandlersEventMap {
    "chat-open": CustomEvent<OpenDetail>;
    "chat-title": CustomEvent<TitleDetail>;
    "chat-unread": CustomEvent<{ count: number }>;
  }
}
