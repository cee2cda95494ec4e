// A message that passes the user's notification settings alerts the user, unless
// the user looks at its conversation. This file selects these messages. The
// alert itself is in alert.ts, which is loaded on demand.
import { isFollowed, timestampDate, type Event as ChatEvent, type Message, type Mirror } from "chat-client";
import { followPushSession, isTurnedOff, notifies } from "../account/notifications.ts";
import type { Timeline } from "../conversation/timeline.ts";
import { publicElements } from "../core/element.ts";
import { loadExtras } from "../core/extras.ts";
import { session } from "../core/session.ts";
import { isOpen } from "../message/answer.ts";

/** An older event, in milliseconds, is part of a backlog, and alerts nobody. */
const maxAge = 10_000;

/** The number of handled messages that the tabs remember. */
const maxHandled = 50;

/** News is a complete message about which the user may have to be told. */
export interface News {
  message: Message;

  /**
   * Whether the user has watched the message grow in this tab. The read marker
   * then covers the message, although the user has not seen its end.
   */
  wasWatched?: boolean;
}

/** News.wasWatched for the messages that are being written, by their IDs. */
const growing = new Map<string, boolean>();

export const idOf = ({ roomId, seq }: Pick<Message, "roomId" | "seq">) => `${roomId}/${seq}`;

session.onEvent.add(handleEvent);
session.observe(followPushSession);

function handleEvent(event: ChatEvent) {
  const news = findNews(event);
  const m = news?.message;
  if (!m || m.sender === session.user || m.silent || m.deleteTime) return;

  const isBacklog = session.client.time - timestampDate(event.time!).getTime() > maxAge;
  if (isBacklog) return;

  const { mirror } = session;
  const r = findLoadedRoom(mirror, m.roomId);
  if (r && !notifies(r.room, m)) return;
  if (isWatched(m.roomId)) return markHandled(m);

  const { sound = true, notifications = true } = session.configuration;
  if ((!sound && !notifications) || isTurnedOff()) return;
  loadExtras()
    .then((extras) => extras.alertUser(mirror, news))
    .catch(console.warn);
}

/**
 * findLoadedRoom returns the room of a message, once the mirror has its settings.
 * The first message of a room arrives before that. So does the reply with which
 * the user begins to follow an open thread, such as a mention.
 */
export function findLoadedRoom(mirror: Mirror, roomId: string) {
  const r = mirror.get(roomId);
  return r && isFollowed(r.room) ? r : undefined;
}

/** findNews returns the message that an event completes, if any. */
function findNews({ kind }: ChatEvent): News | undefined {
  switch (kind.case) {
    case "message":
      return isOpen(kind.value) ? noteGrowth(kind.value) : { message: kind.value };
    case "messageAppended":
      return noteGrowth(kind.value); // The page may have missed the beginning.
    case "messageChanged": {
      const message = kind.value.message!;
      const wasWatched = growing.get(idOf(message));
      return !isOpen(message) && growing.delete(idOf(message)) ? { message, wasWatched } : undefined;
    }
  }
}

function noteGrowth(m: Pick<Message, "roomId" | "seq">): undefined {
  growing.set(idOf(m), growing.get(idOf(m)) || isWatched(m.roomId));
}

/** isWatched reports whether the user looks at a room or a thread in this tab. */
export function isWatched(roomId: string): boolean {
  const key = session.mirror.get(roomId)?.key;
  const timelines = [...publicElements].flatMap((e) => [...e.renderRoot.querySelectorAll<Timeline>("chat-timeline")]);
  return timelines.some((timeline) => timeline.key === key && timeline.isWatched);
}

const listHandled = () => session.storage.getItem("alerted")?.split(" ") ?? [];

/** isHandled reports whether any tab has shown a message, or has alerted. */
export const isHandled = (m: Message) => listHandled().includes(storedId(m));

export function markHandled(m: Message) {
  session.storage.setItem("alerted", [...listHandled(), storedId(m)].slice(-maxHandled).join(" "));
}

/** After a restore, another message can have the same ID. */
const storedId = (m: Message) => `${idOf(m)}/${m.createTime!.seconds}`;
