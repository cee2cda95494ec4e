import { MemberRole, RoomKind, type Room } from "chat-client";
import { html } from "lit";
import { icon } from "./icons.ts";
import { nameText, renderAvatar, shortName } from "./person.ts";
import { session } from "./session.ts";

export const isDirect = (room: Room) => room.kind === RoomKind.DIRECT;

/** title returns the name of a room for display. */
export const title = (room: Room) => (isDirect(room) ? nameText(room.peer) : room.displayName || room.name);

/** shortTitle is like title, but has only one name for a direct room. */
export const shortTitle = (room: Room) => (isDirect(room) ? shortName(room.peer) : title(room));

/** renderSign shows the avatar of a direct room, or the kind of another. */
export function renderSign(room: Room) {
  if (isDirect(room)) return renderAvatar(room.peer);
  const sign = room.threadRoot ? "thread" : room.kind === RoomKind.PUBLIC ? "hash" : "lock";
  return html`<span class="avatar sign">${icon(sign)}</span>`;
}

/**
 * parentRoom returns the room whose members and rules apply to a key of the
 * mirror: the room itself, or the room of a thread.
 */
export function parentRoom(key: string): Room | undefined {
  const room = session.mirror.get(key)?.room;
  return room?.threadRoot ? session.mirror.get(room.threadRoot.roomId)?.room : room;
}

/**
 * hasRoomList reports whether the user can move between rooms in the page of an
 * element. A lone chat-room offers nothing that leads to another room.
 */
export const hasRoomList = (e: Node) =>
  (e.getRootNode() as ShadowRoot).host?.localName === "chat-app" || !!document.querySelector("chat-room-list");

/** The lowest role that may do each action, if the rules name no role. */
const defaultRoles = {
  send: MemberRole.MEMBER,
  invite: MemberRole.MEMBER,
  update: MemberRole.MODERATOR,
  react: MemberRole.READER,
  mentionEveryone: MemberRole.MODERATOR,
  pin: MemberRole.MODERATOR,
};

/**
 * may reports whether the user's role allows an action. The elements offer only
 * the allowed actions.
 */
export function may(room: Room, action: keyof typeof defaultRoles | "threadReply"): boolean {
  if (isDirect(room)) return room.peer !== "" && ["send", "threadReply", "react", "pin"].includes(action);
  if (action === "threadReply") return room.rules?.threadReply ? room.role >= room.rules.threadReply : may(room, "send");
  return room.role >= (room.rules?.[action] || defaultRoles[action]);
}

/** maySend reports whether the user can write in a room or a thread. */
export function maySend(key: string): boolean {
  const room = parentRoom(key);
  return !!room && may(room, room.id === key ? "send" : "threadReply") && !session.mirror.blocked.includes(room.peer);
}
