/**
 * This module defines the elements of the chat for web pages. A server can
 * import it too, and nothing happens there.
 *
 * @module
 */
import type { SectionDetail } from "./elements/chatadmin.ts";
import type { TitleDetail } from "./elements/chatapp.ts";
import type { MissingRoomDetail } from "./elements/chatroom.ts";
import type { OpenDetail } from "./elements/openevent.ts";
import "./elements/loadextras.ts";
import "./elements/alerts.ts";

export type { MessageRenderer, RoomRenderer } from "./message/renderers.ts";
export type { Card } from "./message/box.ts";
export { registerCard, type CardRenderer } from "./message/renderers.ts";
export { ChatAdmin, type SectionDetail } from "./elements/chatadmin.ts";
export { ChatApp, type TitleDetail } from "./elements/chatapp.ts";
export { ChatPopup } from "./elements/chatpopup.ts";
export { ChatRoom, type MissingRoomDetail } from "./elements/chatroom.ts";
export { ChatRoomList } from "./elements/chatroomlist.ts";
export { ChatUnread } from "./elements/chatunread.ts";
export { addStrings, t, type Strings } from "./core/locale.ts";
export type { MessageActions } from "./message/actions.ts";
export type { MenuItem } from "./widgets/menu.ts";
export type { RoomFilter } from "./rooms/filter.ts";
export type { OpenDetail } from "./elements/openevent.ts";
export type { Configuration } from "./core/configuration.ts";
export { configure, logout, session } from "./core/session.ts";

declare global {
  // The events bubble, so any element and the document can listen for them.
  interface GlobalEventHandlersEventMap {
    "chat-missing-room": CustomEvent<MissingRoomDetail>;
    "chat-open": CustomEvent<OpenDetail>;
    "chat-section": CustomEvent<SectionDetail>;
    "chat-title": CustomEvent<TitleDetail>;
    "chat-unread": CustomEvent<{ count: number }>;
  }
}
