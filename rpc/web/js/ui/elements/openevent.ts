import type { Place } from "../core/element.ts";
import { session } from "../core/session.ts";

/** OpenDetail is the detail of the event "chat-open". */
export interface OpenDetail {
  /** The Room.id of a room, "ID/SEQ" for a thread, or "" for nothing. */
  room: string;

  /** The Room.key of that room, if the application has created it. */
  key: string;

  /** The sequence number of the message to show, as for a search result. */
  seq?: bigint;

  /**
   * Whether the element has moved by itself or for the Back button, so that
   * history needs no step.
   */
  replace: boolean;
}

/** fireOpen fires "chat-open", and returns its OpenDetail.room. */
export function fireOpen(from: Element, { key, seq, isBack }: Place, replace = !!isBack): string {
  const r = session.mirror.get(key);
  const detail: OpenDetail = { room: r?.key ?? key, key: r?.room.key ?? "", seq, replace };
  from.dispatchEvent(new CustomEvent("chat-open", { detail, bubbles: true, composed: true }));
  return detail.room;
}
