import { MemberRole, RestrictionKind, type Member } from "chat-client";
import { toPattern } from "../core/directory.ts";
import { t, type Strings } from "../core/locale.ts";
import type { Field } from "../widgets/dialog.ts";
import type { MenuItems } from "../widgets/menu.ts";
import { showProgress } from "../widgets/progress.ts";
import { PagedList } from "./loader.ts";
import { findAccount } from "./names.ts";
import { button, heading, menuButton, row, selectField, tag, when } from "./parts.ts";
import { confirmChange, plannedItem, type Plan, type Values } from "./plan.ts";
import { restrictItem } from "./restrict.ts";
import { findMutedUsers, listRestrictions } from "./restrictions.ts";
import { planRole, roleKeys } from "./role.ts";
import type { AdminSelection, Section, View } from "./section.ts";

type SelectedRoom = NonNullable<AdminSelection["room"]>;

const { UNSPECIFIED, BANNED, NONE, INVITED, READER, MEMBER, MODERATOR, OWNER } = MemberRole;

export const roleTag = (role: MemberRole) =>
  when(role !== MEMBER && roleKeys[role], tag(t(roleKeys[role] ?? "roleMember"), role === BANNED ? "bad" : ""));

/** A room with a key has no owner. */
const roleField = (room: SelectedRoom, role: MemberRole): Field => ({
  name: "role",
  type: "select",
  label: t("adminRole"),
  hint: room.key ? "" : t("adminRoleHint"),
  options: [READER, MEMBER, MODERATOR, ...(room.key ? [] : [OWNER])].map((r) => [String(r), t(roleKeys[r])]),
  value: String(role),
});

export const membersSection: Section = (view, { room }) => {
  const { id: roomId, name } = room!;
  let role = UNSPECIFIED;
  let muted = new Set<string>();
  const members = new PagedList<Member>(view, async (page, o) => {
    const [list, names] = await Promise.all([
      view.admin.listMembers({ ...page, roomId, role }, o),
      findMutedUsers(view, roomId),
    ]);
    muted = names;
    return [list.members, list.nextPageToken];
  });
  let restrictions: ReturnType<typeof listRestrictions> | undefined; // in place of the members
  const filter = (value: string) => {
    restrictions = Number(value) === BANNED ? listRestrictions(view, { room }) : undefined;
    if (restrictions) return;
    role = Number(value);
    members.restart();
  };
  const reload = () => (restrictions ?? members).reload();

  const renderMember = (m: Member) => {
    const items = () => memberItems(view, room!, m, reload);
    return row(
      m.name,
      [roleTag(m.role), when(muted.has(m.name), tag(t("adminMuted"), "warn"))],
      [],
      menuButton(m.name, items),
    );
  };

  return () => [
    heading(
      t("adminMembersOf", { name }),
      button(`${t("adminAddMember")}…`, () => showProgress(view, addMember(view, room!, reload)), "primary"),
    ),
    selectField(
      t("adminRole"),
      [
        [UNSPECIFIED, t("rulesMembers")],
        [INVITED, t("adminInvitedUsers")],
        [BANNED, t("adminBannedUsers")],
      ],
      filter,
    ),
    restrictions?.render() ?? members.render(renderMember, t("adminNoMembers")),
  ];
};

function addMember(view: View, room: SelectedRoom, reload: () => void) {
  async function plan({ user: typed, role: chosen }: Values): Promise<Plan> {
    const about = t("adminAddMemberText");
    if (!typed) return { text: [about], run: () => Promise.reject(new Error(t("NO_SUCH_USER"))) };

    // An ID of the application can really begin with a sign.
    const isExact = typed === toPattern(typed) || (await findAccount(view, typed));
    const role = Number(chosen);
    const change = await planRole(view, { roomId: room.id, user: isExact ? typed : toPattern(typed), role });

    const old = change.role ?? NONE;
    const getsOtherRole = old >= READER && old !== role;
    const effects = [old === BANNED && t("adminAddsBanned"), getsOtherRole && t("adminAddsMember")];
    return { ...change, text: [about, ...effects, ...change.text] };
  }

  const title = t("adminAddMember");
  const fields = [{ name: "user", label: t("loginName"), required: true }, roleField(room, MEMBER)];
  return confirmChange(view, { title, fields, action: title, dependsOn: ["user", "role"], plan, reload });
}

function memberItems(
  view: View,
  room: SelectedRoom,
  { name: user, role: seen }: Member,
  reload: () => void,
): MenuItems {
  const roomId = room.id;
  const removal = (key: keyof Strings, about?: string) =>
    plannedItem(view, user, {
      action: t(key),
      danger: seen !== INVITED,
      plan: () => planRole(view, { roomId, user, role: NONE }, seen, about),
      reload,
    });
  if (seen === INVITED) return [removal("membersUninvite")];

  return [
    seen !== OWNER &&
      plannedItem(view, user, {
        action: t("adminChangeRole"),
        fields: [roleField(room, seen)],
        dependsOn: ["role"],
        plan: ({ role }) => planRole(view, { roomId, user, role: Number(role) }, seen),
        reload,
      }),
    restrictItem(view, { user, kind: RestrictionKind.MUTE, room }, reload),
    removal("membersRemove", t("adminRemoveText")),
    restrictItem(view, { user, kind: RestrictionKind.BAN, room, seen }, reload),
  ];
}
