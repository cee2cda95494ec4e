// The rules that say about which messages the user wants to be told, and how.
import {
  countNotifying as countInRoom,
  isMuted,
  notificationLevel,
  NotificationLevel,
  type Message,
  type Room,
} from "chat-client";
import { loadExtras } from "../core/extras.ts";
import { readPreference } from "../core/preferences.ts";
import { isPushOn } from "../core/push.ts";
import { session } from "../core/session.ts";
import { attempt } from "../core/storage.ts";

const parentOf = ({ threadRoot }: Room) => threadRoot && session.mirror.get(threadRoot.roomId)?.room;

/** isQuiet is isMuted, but the mute of a room also covers its threads. */
const isQuiet = (room: Room) => isMuted(room) || isMuted(parentOf(room) ?? room);

/** notifies reports whether the user wants to be told about a message. */
export const notifies = (room: Room, m: Message) =>
  !isQuiet(room) &&
  !m.silent &&
  (notificationLevel(room) === NotificationLevel.ALL || m.mentionsEveryone || m.mentions.includes(session.user));

/**
 * countNotifying returns the number of unread messages about which the user
 * wants to be told.
 */
export const countNotifying = (room: Room) => countInRoom(room, parentOf(room));

/** permission is undefined if the application or the browser rules out notifications. */
export const permission = () =>
  session.configuration.notifications === false ? undefined : globalThis.Notification?.permission;

/** A browser that forbids the storage also refuses a service worker. */
export const offersPush = () =>
  !!session.configuration.pushKey && !!globalThis.PushManager && !!attempt(() => localStorage);

/** isTurnedOff reports whether the user wants no alerts in this browser. */
export const isTurnedOff = () => readPreference("notifications") === "off";

/** The client and its token at the last call of followPushSession. */
let followed: { client: unknown; token: string } | undefined;

/**
 * followPushSession continues Web Push, if the user has turned it on before. A
 * push token belongs to a session of the cluster. So each page stores it again,
 * and so does a new password, which begins another session.
 */
export function followPushSession() {
  if (session.state !== "open" || !offersPush()) return;
  const { client, user } = session;
  const token = session.hasOwnLogin ? client.token : "";
  if (followed?.client === client && followed.token === token) return;

  followed = { client, token };
  if (permission() !== "granted" || !isPushOn(user)) return;
  loadExtras()
    .then((extras) => extras.continuePush())
    .catch(console.warn);
}
