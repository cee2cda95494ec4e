import { NotificationLevel, timestampDate, timestampFromDate } from "/chat/client.js";
import { showError } from "./dialog.js";
import { dayAndTime } from "./dom.js";
import { separator } from "./menu.js";

const { ALL, MENTIONS, NONE } = NotificationLevel;
const hour = 3600_000; // ms

/**
 * levelOf returns the notification level that is in effect. The level depends
 * on the size of the room, as NotificationLevel in the schema describes.
 */
function levelOf({ notificationSettings, members }) {
  const level = notificationSettings?.level || (members > 100 ? MENTIONS : ALL);
  return level === ALL && members > 1000 ? MENTIONS : level;
}

/**
 * muteTimeLeft returns the milliseconds until the mute of a room ends, or 0.
 */
function muteTimeLeft({ notificationSettings: s }) {
  return s?.muteEndTime ? Math.max(0, timestampDate(s.muteEndTime) - Date.now()) : 0;
}

/**
 * nextUnmute returns the milliseconds after which the page must check again
 * which rooms are muted.
 */
export const nextUnmute = ({ rooms }) => rooms.reduce((ms, r) => Math.min(ms, muteTimeLeft(r.room) || ms), 24 * hour);

export const isMuted = (room) => levelOf(room) === NONE || muteTimeLeft(room) > 0;

/** isQuiet is isMuted, but the mute of a room also covers its threads. */
function isQuiet(mirror, room) {
  const parent = room.threadRoot && mirror.get(room.threadRoot.roomId)?.room;
  return isMuted(room) || Boolean(parent && isMuted(parent));
}

/** notifies reports whether the user wants to be told about a message. */
export const notifies = (mirror, room, m, me) =>
  !isQuiet(mirror, room) && !m.silent && (levelOf(room) === ALL || m.mentionsEveryone || m.mentions.includes(me));

/** formatUnread formats an unread count, which the cluster stops at 100. */
export const formatUnread = (n) => (n > 99 ? "99+" : `${n}`);

/**
 * countNotifying returns the number of unread messages about which the user
 * wants to be told.
 */
export const countNotifying = (mirror, room) =>
  isQuiet(mirror, room) ? 0n : levelOf(room) === ALL ? room.unread : room.unreadMentions;

/**
 * notificationItems returns the menu with the user's notification settings for
 * a room.
 */
export function notificationItems({ mirror, open }, room) {
  const update = (change) => mirror.updateSettings(room.id, change).catch(showError);
  const level = (label, level) => ({ label, checked: levelOf(room) === level, run: () => update({ level }) });
  const mute = (label, ms) => ({
    label,
    run: () => update({ muteEndTime: ms && timestampFromDate(new Date(Date.now() + ms)) }),
  });
  const { favorite, muteEndTime } = room.notificationSettings ?? {};
  return [
    room.members <= 1000 && level("Notify of all messages", ALL),
    level("Notify of mentions", MENTIONS),
    level("Never notify", NONE),
    separator,
    ...(muteTimeLeft(room)
      ? [mute(`Unmute (muted until ${dayAndTime.format(timestampDate(muteEndTime))})`)]
      : [mute("Mute for an hour", hour), mute("Mute for a day", 24 * hour), mute("Mute for a week", 7 * 24 * hour)]),
    separator,
    { label: favorite ? "Remove from favorites" : "Add to favorites", run: () => update({ favorite: !favorite }) },
    { label: "Mark as unread", run: () => (open(""), update({ markedUnread: true })) },
  ];
}

/** clearUnreadMark removes the mark "unread" from the room that is open. */
export function clearUnreadMark({ mirror, main: { room } }) {
  // If the call fails, the mark stays.
  if (room?.notificationSettings?.markedUnread) mirror.updateSettings(room.id, { markedUnread: false }).catch(() => {});
}
