import { timestampMs } from "@bufbuild/protobuf/wkt";
import { NotificationLevel, type Room } from "../../gen/raftchat/v1/room_pb.ts";

const { ALL, MENTIONS, NONE } = NotificationLevel;

/** The largest rooms in which ALL is the default level, and a possible level. */
const maxMembersDefaultAll = 100;
const maxMembersAll = 1000;

/**
 * notificationLevel returns the level that is in effect. It depends on the size
 * of the room, as NotificationLevel in the schema describes.
 */
export function notificationLevel({ notificationSettings, members, threadRoot }: Room): NotificationLevel {
  if (threadRoot) return notificationSettings?.level || ALL;
  const level = notificationSettings?.level || (members > maxMembersDefaultAll ? MENTIONS : ALL);
  return level === ALL && members > maxMembersAll ? MENTIONS : level;
}

/** muteTimeLeft returns the milliseconds until the mute of a room ends, or 0. */
export function muteTimeLeft({ notificationSettings: s }: Room): number {
  return s?.muteEndTime ? Math.max(0, timestampMs(s.muteEndTime) - Date.now()) : 0;
}

/** isMuted reports whether no message of a room notifies the user now. */
export const isMuted = (room: Room): boolean => notificationLevel(room) === NONE || muteTimeLeft(room) > 0;

/**
 * countNotifying returns the number of unread messages about which the user
 * wants to be told. parent is the room of a thread, whose mute covers it.
 */
export function countNotifying(room: Room, parent?: Room): bigint {
  if (isMuted(room) || (parent && isMuted(parent))) return 0n;
  return notificationLevel(room) === ALL ? room.unread : room.unreadMentions;
}
