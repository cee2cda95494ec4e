/**
 * This module defines the elements of the chat for web pages.
 *
 * @module
 */
export { registerCard, type Card, type CardRenderer } from "./cards.ts";
export { ChatRoom } from "./chatroom.ts";
export { addStrings, type Strings } from "./locale.ts";
export { configure, session, type Configuration } from "./session.ts";
