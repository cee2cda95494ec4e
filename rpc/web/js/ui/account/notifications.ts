import {
  countNotifying as countInRoom,
  isMuted,
  muteTimeLeft,
  notificationLevel,
  NotificationLevel,
  timestampDate,
  timestampFromDate,
  type Message,
  type NotificationSettings,
  type Room,
} from "chat-client";
import { navigate } from "../core/element.ts";
import { loaded } from "../core/errors.ts";
import { loadExtras } from "../core/extras.ts";
import { formatDayAndTime, t } from "../core/locale.ts";
import { readPreference, writePreference } from "../core/preferences.ts";
import { isPushOn } from "../core/push.ts";
import { separator, type MenuItem, type MenuItems } from "../widgets/menu.ts";
import { operation, session } from "../core/session.ts";
import { attempt } from "../core/storage.ts";

const { ALL, MENTIONS, NONE } = NotificationLevel;
const hour = 3600_000; // ms
const maxMembersAll = 1000; // the largest room with the level ALL

const parentOf = ({ threadRoot }: Room) => threadRoot && session.mirror.get(threadRoot.roomId)?.room;

/** isQuiet is isMuted, but the mute of a room also covers its threads. */
const isQuiet = (room: Room) => isMuted(room) || isMuted(parentOf(room) ?? room);

/** notifies reports whether the user wants to be told about a message. */
export const notifies = (room: Room, m: Message) =>
  !isQuiet(room) &&
  !m.silent &&
  (notificationLevel(room) === ALL || m.mentionsEveryone || m.mentions.includes(session.user));

/**
 * countNotifying returns the number of unread messages about which the user
 * wants to be told.
 */
export const countNotifying = (room: Room) => countInRoom(room, parentOf(room));

/** notificationItems returns the menu with the user's settings for a room. */
export function notificationItems(from: Element, room: Room): MenuItems {
  const update = (settings: Partial<NotificationSettings>) =>
    session.mirror.change({ kind: "settings", roomId: room.id, settings });
  const done = t("saved");
  const level = (label: string, level: NotificationLevel) => ({
    label,
    checked: notificationLevel(room) === level,
    run() {
      // The level counts for all devices, so it is saved whatever the answer is.
      if (level !== NONE && permission() === "default") turnOn().catch(() => {});
      return update({ level });
    },
    done,
  });
  const mute = (label: string, ms?: number) => ({
    label,
    run: () => update({ muteEndTime: ms ? timestampFromDate(new Date(Date.now() + ms)) : undefined }),
    done,
  });
  const markUnread = () => {
    navigate(from, { key: "" });
    const marked = update({ markedUnread: true });
    // Nobody would notice the mark in the archive.
    return room.archived ? operation().rooms.archiveRoom({ roomId: room.id, restore: true }) : marked;
  };

  const device = deviceItem();
  const { favorite, muteEndTime } = room.notificationSettings ?? {};
  return [
    room.members <= maxMembersAll && level(t("notifyAll"), ALL),
    level(t("notifyMentions"), MENTIONS),
    level(t("notifyNever"), NONE),
    separator,
    device,
    device && separator,
    ...(muteTimeLeft(room)
      ? [mute(t("unmute", { time: formatDayAndTime(timestampDate(muteEndTime!)) }))]
      : [mute(t("muteHour"), hour), mute(t("muteDay"), 24 * hour), mute(t("muteWeek"), 7 * 24 * hour)]),
    separator,
    { label: t(favorite ? "removeFavorite" : "addFavorite"), run: () => update({ favorite: !favorite }), done },
    { label: t("markUnread"), run: markUnread },
  ];
}

/** permission is undefined if the application or the browser rules out notifications. */
export const permission = () =>
  session.configuration.notifications === false ? undefined : globalThis.Notification?.permission;

/** A browser that forbids the storage also refuses a service worker. */
const offersPush = () => !!session.configuration.pushKey && !!globalThis.PushManager && !!attempt(() => localStorage);

/** isTurnedOff reports whether the user wants no alerts in this browser. */
export const isTurnedOff = () => readPreference("notifications") === "off";

/** deviceItem returns the item that turns notifications on or off here. */
export function deviceItem(): MenuItem | undefined {
  if (!permission()) return;
  const isOn = permission() === "granted" && !isTurnedOff() && (!offersPush() || isPushOn(session.user));
  return isOn ? { label: t("pushOff"), run: turnOff } : { label: t("pushOn"), run: turnOn };
}

async function turnOn() {
  writePreference("notifications", "");
  const answer = await Notification.requestPermission();
  if (answer === "denied") throw new Error(t("pushBlocked"));
  if (answer === "granted" && offersPush()) await (await loaded(loadExtras())).subscribeToPush();
}

async function turnOff() {
  writePreference("notifications", "off");
  await (await loaded(loadExtras())).unsubscribeFromPush();
}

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
