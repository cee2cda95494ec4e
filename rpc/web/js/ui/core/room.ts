import { AccountKind, MemberRole, reason, RoomKind, type Restriction, type Room } from "chat-client";
import { html, nothing } from "lit";
import { hostOf } from "./element.ts";
import { icon } from "./icons.ts";
import { t } from "./locale.ts";
import { isGuest, isolate, listNames, nameText, renderAvatar, renderFace, renderName } from "./person.ts";
import { session } from "./session.ts";

export const isDirect = (room: Room) => room.kind === RoomKind.DIRECT;

/**
 * givenTitle returns the title that somebody has given to a room, or "". The
 * name of a room of the application is its key, which users never see.
 */
export const givenTitle = (room: Room) => room.displayName || (room.key ? "" : room.name);

/**
 * title returns the name of a room for display. The other members name a room
 * that has no title.
 */
export function title(room: Room): string {
  if (givenTitle(room)) return givenTitle(room);
  if (isDirect(room) || partnerOf(room)) return nameText(partnerOf(room));
  return listNames(room.otherMembers) || t("unnamedRoom");
}

/**
 * partnerOf returns the one person with whom the user talks in a direct room or
 * in a room of the application, or "". A bot counts only if no person is there.
 */
export function partnerOf({ peer, otherMembers }: Room): string {
  const people = otherMembers.filter((user) => session.mirror.profile(user)?.kind !== AccountKind.BOT);
  const partners = people.length ? people : otherMembers;
  return peer || (partners.length === 1 ? partners[0] : "");
}

/**
 * addressee returns the name of the partner, or else the given title, or "". A
 * title that is only the name of the room gets its sign, as in "#launch".
 */
export function addressee(room: Room): string {
  if (partnerOf(room)) return nameText(partnerOf(room));
  return room.displayName || (givenTitle(room) && `#${room.name}`);
}

/**
 * uniqueName returns a text such as "#lobby" for a public room, because anybody
 * can give any title to one. It returns "" if the title reads like the name.
 */
export const uniqueName = (room: Room) =>
  room.kind === RoomKind.PUBLIC && title(room).toLowerCase().replaceAll(" ", "-") !== room.name ? `#${room.name}` : "";

/** renderTitle shows what distinguishes a room in a list. */
export function renderTitle(room: Room) {
  if (isDirect(room)) return renderName(room.peer, { isShort: true });
  if (partnerOf(room)) {
    const subject = room.displayName && html` <bdi class="unique">${room.displayName}</bdi>`;
    return html`<span class="person" part="name"><bdi>${addressee(room)}</bdi>${subject}</span>`;
  }
  const unique = uniqueName(room) ? html` <bdi class="unique">${uniqueName(room)}</bdi>` : nothing;
  return html`<span class="person" part="name"><bdi>${title(room)}</bdi>${unique}</span>`;
}

/**
 * renderSign shows the picture of a room, the face of the partner, or the kind
 * of the room. All rooms of the application are private, so they need no lock.
 */
export function renderSign(room: Room) {
  if (!room.avatarUri && (isDirect(room) || partnerOf(room))) return renderAvatar(partnerOf(room));
  if (room.avatarUri || room.key) return renderFace(room.id, title(room), room);

  const roomSign = room.kind === RoomKind.PUBLIC ? "hash" : "lock";
  const sign = room.threadRoot ? "thread" : roomSign;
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

const knownLabels = new WeakMap<object, Map<string, string>>(); // by mirror and room

/**
 * labelOf names the room of a key for a notice outside of that room. If the user
 * has lost the room, it returns the result of the previous call, or "".
 */
export function labelOf(key: string): string {
  const labels = knownLabels.get(session.mirror) ?? new Map<string, string>();
  knownLabels.set(session.mirror, labels);

  const [roomId] = key.split("/");
  const room = parentRoom(key) ?? parentRoom(roomId);
  const names = room && (partnerOf(room) ? [addressee(room), room.displayName] : [title(room)]);
  if (names) labels.set(roomId, names.filter(Boolean).map(isolate).join(" · "));
  return labels.get(roomId) ?? "";
}

/** inRoom returns a text after the label of the room of a key, if that is known. */
export const inRoom = (key: string, text: string) => (labelOf(key) ? t("inRoom", { room: labelOf(key), text }) : text);

/**
 * hasRoomList reports whether the user can move between rooms in the page of an
 * element. A lone chat-room offers nothing that concerns other rooms.
 */
export const hasRoomList = (e: Node) => hostOf(e)?.listsRooms || !!document.querySelector("chat-room-list");

/** The lowest role that may do each action, if the rules name no role. */
const defaultRoles = {
  send: MemberRole.MEMBER,
  invite: MemberRole.MEMBER,
  update: MemberRole.MODERATOR,
  react: MemberRole.READER,
  mentionEveryone: MemberRole.MODERATOR,
  pin: MemberRole.MODERATOR,
  setSlowMode: MemberRole.MODERATOR,
};

/**
 * muteIn returns the mute that keeps the user from writing in a room. Of two
 * mutes, that is the longer one. An event reports its end.
 */
export function muteIn(room?: Room): Restriction | undefined {
  const end = ({ endTime }: Restriction) => Number(endTime?.seconds ?? Number.MAX_VALUE);
  const mutes = [session.mirror.account?.restriction, room?.restriction].filter((mute) => !!mute);
  return mutes.sort((a, b) => end(b) - end(a))[0];
}

/**
 * may reports whether the user's role allows an action, and no mute stops it. The
 * elements offer only the allowed actions.
 */
export function may(room: Room, action: keyof typeof defaultRoles | "threadReply"): boolean {
  if (muteIn(room)) return false;
  if (isDirect(room)) return room.peer !== "" && ["send", "threadReply", "react", "pin"].includes(action);
  if (action === "threadReply")
    return room.rules?.threadReply ? room.role >= room.rules.threadReply : may(room, "send");
  if (action === "setSlowMode" && room.key && !room.rules?.setSlowMode) return false;
  return room.role >= (room.rules?.[action] || defaultRoles[action]);
}

/** mayModerate reports whether the user can change roles, mute and ban in a room. */
export const mayModerate = (room: Room) => room.role >= MemberRole.MODERATOR && !muteIn(room);

/** mayStart reports whether the user can create rooms and direct rooms. */
export const mayStart = () => session.usersStartConversations && !isGuest() && !muteIn();

/** mayInvite reports whether the user can invite others to a room. */
export const mayInvite = (room: Room) => mayStart() && may(room, "invite");

/** blockedPartner returns the partner if the user blocks them, or else "". */
export const blockedPartner = (room: Room) => session.mirror.blocked.find((user) => user === partnerOf(room)) ?? "";

/** maySend reports whether the user can write in a room or a thread. */
export function maySend(key: string): boolean {
  const room = parentRoom(key);
  return !!room && may(room, room.id === key ? "send" : "threadReply") && !blockedPartner(room);
}

/**
 * withRoomName gives a room any title. It passes the title as the display name
 * to a call that creates or renames the room, together with a name that it
 * derives from the title. Only the nodes know which names are valid and free,
 * so it retries the call with other names while they reject the name.
 *
 * random chooses these names. A retry passes the same number, from 0 to 1, so
 * that it repeats the requests of the first attempt.
 */
export async function withRoomName<T>(
  title: string,
  random: number,
  call: (names: { name: string; displayName: string }) => Promise<T>,
): Promise<T> {
  const plain = title
    .normalize("NFKC")
    .toLowerCase()
    .replace(/['’\p{Default_Ignorable_Code_Point}]/gu, "");
  const words = plain.match(/[\p{L}\p{Nd}][\p{L}\p{Nd}\p{Mn}\p{Mc}]*/gu) ?? [];
  // A name cannot mix directions, but a single word rarely does.
  const stems = [words.join("-"), words.find((word) => /^\p{L}/u.test(word)), "room"].filter(Boolean);

  for (let i = 0, taken = words.length ? 0 : 1; ;) {
    // Random digits find a free name however many rooms have this title.
    const suffix = taken ? `-${Math.floor(10 ** (taken + 1) * (1 + 9 * random))}` : "";
    const name = shorten(stems[i]!) + suffix;
    try {
      return await call({ name, displayName: name === title ? "" : title });
    } catch (err) {
      if (reason(err) === "NAME_TAKEN" && taken < 5) {
        taken++;
      } else if (reason(err) === "INVALID" && i + 1 < stems.length) {
        i++;
        taken = 1; // one word of a title must not take a good name
      } else {
        throw err;
      }
    }
  }
}

const maxRoomNameBytes = 64;

/** shorten leaves 8 bytes of a name for a suffix. */
function shorten(name: string): string {
  const { read } = new TextEncoder().encodeInto(name, new Uint8Array(maxRoomNameBytes - 8));
  return name.slice(0, read).replace(/-$/, "");
}

/** lastSeen returns the seenSeq of a new message in a room or a thread. */
export const lastSeen = (key: string) => session.mirror.get(key)?.room.readSeq ?? 0n;
