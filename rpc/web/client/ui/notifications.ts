import {
  NotificationLevel,
  timestampDate,
  timestampFromDate,
  type Message,
  type NotificationSettings,
  type Room,
} from "chat-client";
import { showError } from "./dialog.ts";
import { navigate } from "./element.ts";
import { formatDayAndTime, t } from "./locale.ts";
import { separator, type MenuItems } from "./menu.ts";
import { session } from "./session.ts";

const { ALL, MENTIONS, NONE } = NotificationLevel;
const hour = 3600_000; // ms

/**
 * levelOf returns the notification level that is in effect. The level depends
 * on the size of the room, as NotificationLevel in the schema describes.
 */
function levelOf({ notificationSettings, members }: Room) {
  const level = notificationSettings?.level || (members > 100 ? MENTIONS : ALL);
  return level === ALL && members > 1000 ? MENTIONS : level;
}

/** muteTimeLeft returns the milliseconds until a mute ends, or 0. */
export function muteTimeLeft({ notificationSettings: s }: Room): number {
  return s?.muteEndTime ? Math.max(0, timestampDate(s.muteEndTime).getTime() - Date.now()) : 0;
}

export const isMuted = (room: Room) => levelOf(room) === NONE || muteTimeLeft(room) > 0;

/** isQuiet is isMuted, but the mute of a room also covers its threads. */
function isQuiet(room: Room): boolean {
  const parent = room.threadRoot && session.mirror.get(room.threadRoot.roomId)?.room;
  return isMuted(room) || (!!parent && isMuted(parent));
}

/** notifies reports whether the user wants to be told about a message. */
export const notifies = (room: Room, m: Message) =>
  !isQuiet(room) && !m.silent && (levelOf(room) === ALL || m.mentionsEveryone || m.mentions.includes(session.user));

/**
 * countNotifying returns the number of unread messages about which the user
 * wants to be told.
 */
export const countNotifying = (room: Room) =>
  isQuiet(room) ? 0n : levelOf(room) === ALL ? room.unread : room.unreadMentions;

/** notificationItems returns the menu with the user's settings for a room. */
export function notificationItems(from: Element, room: Room): MenuItems {
  const root = from.getRootNode(); // from may have left it when a call fails
  const update = (change: Partial<NotificationSettings>) =>
    session.mirror.updateSettings(room.id, change).catch((err) => showError(root, err));
  const level = (label: string, level: NotificationLevel) => ({
    label,
    checked: levelOf(room) === level,
    run: () => update({ level }),
  });
  const mute = (label: string, ms?: number) => ({
    label,
    run: () => update({ muteEndTime: ms ? timestampFromDate(new Date(Date.now() + ms)) : undefined }),
  });
  const { favorite, muteEndTime } = room.notificationSettings ?? {};
  return [
    room.members <= 1000 && level(t("notifyAll"), ALL),
    level(t("notifyMentions"), MENTIONS),
    level(t("notifyNever"), NONE),
    separator,
    ...(muteTimeLeft(room)
      ? [mute(t("unmute", { time: formatDayAndTime(timestampDate(muteEndTime!)) }))]
      : [mute(t("muteHour"), hour), mute(t("muteDay"), 24 * hour), mute(t("muteWeek"), 7 * 24 * hour)]),
    separator,
    { label: t(favorite ? "removeFavorite" : "addFavorite"), run: () => update({ favorite: !favorite }) },
    { label: t("markUnread"), run: () => (navigate(from, { key: "" }), update({ markedUnread: true })) },
  ];
}
