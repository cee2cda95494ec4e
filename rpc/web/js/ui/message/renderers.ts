// The functions with which a page adds its own content. A page sets them before
// the code that calls them has loaded; see addition.ts and cards.ts.
import type { Message, Room } from "chat-client";
import type { Card, Renderer } from "./box.ts";
import { session } from "../core/session.ts";

/**
 * MessageRenderer returns what the page shows below a message: a DOM node, a
 * string that is shown as text, a template of Lit, a promise of one of them, or
 * nothing. It is called again when the message or the data of its room changes.
 * For a reply in a thread, room is the room of that thread.
 */
export type MessageRenderer = (message: Message, room: Room, card: Card) => unknown;

/**
 * RoomRenderer returns what the page shows for a room, in the same forms as a
 * MessageRenderer. It is called again when the room changes.
 */
export type RoomRenderer = (room: Room, card: Card) => unknown;

/** The number of times that the page has assigned each renderer. */
export const assignments = new WeakMap<Renderer, number>();

/**
 * rendererProperty declares a property for a renderer. Each assignment calls the
 * renderer again, because the same function may read other variables.
 */
export const rendererProperty = {
  attribute: false,
  hasChanged(value: unknown) {
    if (isRenderer(value)) assignments.set(value, (assignments.get(value) ?? 0) + 1);
    session.notify();
    return true;
  },
};

export const isRenderer = (value: unknown): value is Renderer => typeof value === "function";

/**
 * CardRenderer returns what a message with a type shows in place of its text: a
 * DOM node, a string that is shown as text, a template of Lit, or a promise of
 * one of them. It is called again when the message is edited.
 *
 * data is Message.data, parsed if it is JSON. If the renderer throws, rejects
 * or returns nothing, the message shows its text.
 */
export type CardRenderer<Data = any> = (data: Data, message: Message, card: Card) => unknown;

const everywhere = {};
const renderers = new WeakMap<object, Map<string, CardRenderer>>();

/**
 * registerCard sets the renderer for the messages of a type, including those
 * that are already shown. With an element such as a chat-room, it applies only
 * there. It returns a function that removes the renderer.
 *
 * A card is a child of the chat's element, so the styles of the page apply.
 */
export function registerCard<Data = any>(type: string, renderer: CardRenderer<Data>, element?: Element): () => void {
  const scope = element ?? everywhere;
  const types = renderers.get(scope) ?? new Map<string, CardRenderer>();
  types.set(type, renderer);
  renderers.set(scope, types);
  session.notify();

  return () => {
    if (types.get(type) !== renderer) return;
    types.delete(type);
    session.notify();
  };
}

/** findCardRenderer returns the renderer for a type in a public element. */
export const findCardRenderer = (element: Element, type: string): CardRenderer | undefined =>
  renderers.get(element)?.get(type) ?? renderers.get(everywhere)?.get(type);
