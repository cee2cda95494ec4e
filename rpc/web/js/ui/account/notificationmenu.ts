import {
  muteTimeLeft,
  notificationLevel,
  NotificationLevel,
  timestampDate,
  timestampFromDate,
  type NotificationSettings,
  type Room,
} from "chat-client";
import { navigate } from "../core/element.ts";
import { loaded } from "../core/errors.ts";
import { loadExtras } from "../core/extras.ts";
import { formatDayAndTime, t } from "../core/locale.ts";
import { isTurnedOff, offersPush, permission } from "./notifications.ts";
import { writePreference } from "../core/preferences.ts";
import { isPushOn } from "../core/push.ts";
import { separator, type MenuItem, type MenuItems } from "../widgets/menu.ts";
import { operation, session } from "../core/session.ts";

const { ALL, MENTIONS, NONE } = NotificationLevel;
const hour = 3600_000; // ms
const maxMembersAll = 1000; // the largest room with the level ALL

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
