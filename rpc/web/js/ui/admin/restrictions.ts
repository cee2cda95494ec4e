import { MemberRole, RestrictionKind, type Restriction, type Room } from "chat-client";
import { t } from "../core/locale.ts";
import { isolate } from "../core/person.ts";
import { PagedList, readAll } from "./loader.ts";
import { heading, menuButton, notice, row, tag, when } from "./parts.ts";
import { unlessOldNode } from "./plan.ts";
import { describeEnd, liftItem, restrictItem } from "./restrict.ts";
import type { AdminSelection, Section, View } from "./section.ts";

const { MUTE, BAN } = RestrictionKind;

/** Entry is a restriction with its room, unless it applies everywhere. */
type Entry = Partial<Restriction> & Pick<Restriction, "user" | "kind" | "roomId"> & Pick<AdminSelection, "room">;

/** restrictionsSection lists the mutes and bans of all users, or of one. */
export const restrictionsSection: Section = (view, { user }) => {
  const restrictions = listRestrictions(view, { user });
  return () => [
    heading(user ? t("adminRestrictionsOf", { name: user }) : t("adminRestrictions")),
    restrictions.render(),
    when(!user, notice(t("adminRestrictionsText"))),
  ];
};

/** listRestrictions starts to load the mutes and bans that are in force. */
export function listRestrictions(view: View, { user, room }: AdminSelection) {
  const roomId = room?.id;
  const entries = new PagedList<Entry>(view, async (page, o) => {
    const found = await view.admin.listRestrictions({ ...page, user, roomId }, o).catch(unlessOldNode);
    if (found) {
      const roomOf = (r: Restriction) => found.rooms.find(({ id }: Room) => id === r.roomId);
      return [found.restrictions.map((r) => ({ ...r, room: roomOf(r) })), found.nextPageToken];
    }

    // An old node knows only the bans of a room.
    if (!roomId) throw new Error(t("adminUpgradeNeeded"));
    const { members, nextPageToken } = await view.admin.listMembers({ ...page, roomId, role: MemberRole.BANNED }, o);
    return [members.map(({ name }) => ({ user: name, kind: BAN, roomId, room })), nextPageToken];
  });

  const { reload } = entries;
  return { reload, render: () => entries.render((e) => renderEntry(view, e, reload), t("adminNoRestrictions")) };
}

/** findMutedUsers returns the names of the users who are muted in a room. */
export async function findMutedUsers(view: View, roomId: string): Promise<Set<string>> {
  const all = readAll<Restriction>(async (page) => {
    const found = await view.admin.listRestrictions({ ...page, roomId }).catch(unlessOldNode);
    return [found?.restrictions ?? [], found?.nextPageToken ?? ""];
  });

  const names = new Set<string>();
  for await (const { user, kind } of all) {
    if (kind !== MUTE) break; // the bans follow the mutes
    names.add(user);
  }
  return names;
}

function renderEntry(view: View, entry: Entry, reload: () => void) {
  const { user, kind, room, moderator, reason } = entry;
  const state = kind === MUTE ? tag(t("adminMuted"), "warn") : tag(t(room ? "adminBanned" : "adminDisabled"), "bad");
  const details = [
    room ? t("adminInRoom", { room: isolate(room.name || t("adminDirectRoom")) }) : t("adminInAllRooms"),
    describeEnd(entry),
    moderator && t("adminRestrictedBy", { name: isolate(moderator) }),
    reason && t("adminRestrictionReason", { reason: isolate(reason) }),
  ];

  const items = () => [
    liftItem(view, entry, reload),
    { ...restrictItem(view, { user, kind, room }, reload), label: `${t("adminReplace")}…`, danger: false },
  ];
  return row(user, [state], details, menuButton(user, items));
}
