// This file says what a change would do, from the current state of the cluster.
import { MemberRole, reason, RoomKind, type Room } from "chat-client";
import type { ManagedReport } from "chat-client/admin";
import { formatList, t } from "../core/locale.ts";
import { isolate } from "../core/person.ts";
import type { AdminSelection, View } from "./section.ts";

const { BANNED, READER, OWNER } = MemberRole;
const pageSize = 100;

/** A dialog names this many rooms, and counts the others. */
const maxNamedRooms = 5;

/** items yields the items of all pages of a list. */
async function* items<T>(read: (pageToken: string) => Promise<[T[], string]>) {
  let token = "";
  do {
    const [page, next] = await read(token);
    yield* page;
    token = next;
  } while (token);
}

async function find<T>(all: AsyncIterable<T>, matches: (item: T) => boolean) {
  for await (const item of all) if (matches(item)) return item;
}

/** roomsOf yields the rooms of a user, with the user's role. */
const roomsOf = (view: View, user: string) =>
  items<Room>(async (pageToken) => {
    try {
      const { rooms, nextPageToken } = await view.admin.listRooms({ user, pageSize, pageToken });
      return [rooms, nextPageToken];
    } catch (err) {
      // A user of the application may have no account yet.
      if (reason(err) === "NO_SUCH_USER") return [[], ""];
      throw err;
    }
  });

const endsWithUser = (room: Room) =>
  room.kind === RoomKind.PRIVATE && !room.key && !room.keepsVersions && room.members === 1n && room.role >= READER;

/** describeRemoval describes the removal or the ban of a member. */
export async function describeRemoval(view: View, roomId: string, user: string, isBan: boolean) {
  const room = await find(roomsOf(view, user), ({ id }) => id === roomId);
  if (room && endsWithUser(room)) return [t("adminLastMember")];
  return [t(isBan ? "banText" : "adminRemoveText"), room?.role === OWNER && t("adminRemoveOwner")];
}

/** describeAddition returns what else happens if a user is added to a room with a role. */
export async function describeAddition(view: View, room: AdminSelection["room"], user: string, role: MemberRole) {
  const { id: roomId, key } = room!;
  const old = (await find(roomsOf(view, user), ({ id }) => id === roomId))?.role ?? MemberRole.NONE;
  if (old >= READER) return [old !== role && t("adminAddsMember")];

  const owners = items(async (pageToken) => {
    const { members, nextPageToken } = await view.admin.listMembers({ roomId, role: OWNER, pageSize, pageToken });
    return [members, nextPageToken];
  });
  const mayInherit = !key && role > READER && role < OWNER && !(await find(owners, () => true));
  return [old === BANNED && t("adminAddsBanned"), mayInherit && t("adminAddsOwner")];
}

/** describeDeletion describes what the deletion of an account does to its rooms. */
export async function describeDeletion(view: View, user: string) {
  const rooms: Room[] = [];
  for await (const room of roomsOf(view, user)) if (room.role >= READER) rooms.push(room);

  const ending = rooms.filter(endsWithUser);
  const owned = rooms.filter((room) => room.role === OWNER && !endsWithUser(room));
  const hasNoPeer = ({ kind, peer }: Room) => kind === RoomKind.DIRECT && (!peer || peer === user);
  return [
    owned.length > 0 && t("adminOwnedRooms", { rooms: listNames(owned) }),
    ending.length > 0 && t("adminLastMemberOf", { rooms: listNames(ending) }),
    rooms.some(hasNoPeer) && t("adminLastDirect"),
  ];
}

function listNames(rooms: Room[]) {
  const names = rooms.slice(0, maxNamedRooms).map((room) => isolate(room.name));
  const others = rooms.length - names.length;
  return formatList(others ? [...names, t("adminMoreRooms", { count: others })] : names);
}

/** findOpenReports returns the open reports that match. */
export async function findOpenReports(view: View, matches: (report: ManagedReport) => boolean) {
  const all = items(async (pageToken) => {
    const { reports, nextPageToken } = await view.admin.listReports({ pageSize, pageToken });
    return [reports, nextPageToken];
  });

  const found: ManagedReport[] = [];
  for await (const report of all) if (matches(report)) found.push(report);
  return found;
}

/** describeResolution counts the reports about a message, and warns if they lose their evidence. */
export const describeResolution = (reports: ManagedReport[]) => [
  reports.length > 1 && t("adminResolveAll", { count: reports.length }),
  reports[0]?.room?.deleteTime && t("adminResolveLoss"),
  t("adminResolveText"),
];
