import { MemberRole, type Member } from "chat-client";
import { toPattern } from "../core/directory.ts";
import { t, type Strings } from "../core/locale.ts";
import type { Describe } from "../widgets/confirm.ts";
import type { Field, Question } from "../widgets/dialog.ts";
import type { MenuItems } from "../widgets/menu.ts";
import { describeAddition, describeRemoval } from "./effects.ts";
import { PagedList } from "./loader.ts";
import { findAccount } from "./names.ts";
import { button, heading, menuButton, row, selectField, tag, when } from "./parts.ts";
import {
  afterDialog,
  askToChange,
  changeItem,
  type AdminSelection,
  type Change,
  type Section,
  type View,
} from "./section.ts";

const { UNSPECIFIED, BANNED, NONE, INVITED, READER, MEMBER, MODERATOR, OWNER } = MemberRole;
const roleKeys: Record<number, keyof Strings> = {
  [BANNED]: "roleBanned",
  [INVITED]: "roleInvited",
  [READER]: "roleReader",
  [MEMBER]: "roleMember",
  [MODERATOR]: "roleModerator",
  [OWNER]: "roleOwner",
};

export const roleTag = (role: MemberRole) =>
  when(role !== MEMBER && roleKeys[role], tag(t(roleKeys[role] ?? "roleMember"), role === BANNED ? "bad" : ""));

/** A room with a key has no owner. */
const roleField = (room: AdminSelection["room"], role: MemberRole): Field => ({
  name: "role",
  type: "select",
  label: t("adminRole"),
  hint: room!.key ? "" : t("adminRoleHint"),
  options: [READER, MEMBER, MODERATOR, ...(room!.key ? [] : [OWNER])].map((r) => [String(r), t(roleKeys[r])]),
  value: String(role),
});

export const membersSection: Section = (view, { room }) => {
  const { id: roomId, name } = room!;
  let role = UNSPECIFIED;
  const members = new PagedList(view, (page, o) =>
    view.admin.listMembers({ ...page, roomId, role }, o).then((r) => [r.members, r.nextPageToken]),
  );
  const filter = (value: string) => {
    role = Number(value);
    members.restart();
  };

  const setRole: Change = ({ user, role, endBan }, admin) =>
    admin.setRole({ roomId, user, role: Number(role), endBan }).then(members.reload);
  const renderMember = (m: Member) => {
    const items = () => memberItems(view, room, m, setRole);
    return row(m.name, [roleTag(m.role)], [], menuButton(m.name, items));
  };

  return () => [
    heading(
      t("adminMembersOf", { name }),
      button(`${t("adminAddMember")}…`, () => addMember(view, room, setRole), "primary"),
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
    members.render(renderMember, t("adminNoMembers")),
  ];
};

function addMember(view: View, room: AdminSelection["room"], setRole: Change) {
  const title = t("adminAddMember");
  const fields = [{ name: "user", label: t("loginName"), required: true }, roleField(room, MEMBER)];
  const question = { title, text: t("adminAddMemberText"), fields, action: title };
  const dialog = askToChange(view, question, async ({ user, role }, admin) => {
    // An ID of the application can really begin with a sign.
    const isExact = user === toPattern(user) || (await findAccount(view, user));
    const values = { user: isExact ? user : toPattern(user), role };

    const effects = (await describeAddition(view, room, values.user, Number(values.role))).filter(Boolean);
    if (!effects.length) return setRole(values, admin);

    const warning = { title: t("adminAddAnyway", { name: values.user }), text: effects.join(" "), action: title };
    if (dialog.open) afterDialog(view, () => askToChange(view, warning, (_, admin) => setRole(values, admin)));
  });
}

function memberItems(
  view: View,
  room: AdminSelection["room"],
  { name: user, role }: Member,
  setRole: Change,
): MenuItems {
  const roomId = room!.id;
  const item = (key: keyof Strings, newRole: MemberRole, more?: Partial<Question>, describe?: Describe) => {
    const change: Change = (values, admin) =>
      setRole({ user, role: newRole, endBan: role === BANNED, ...values }, admin);
    return changeItem(view, user, { ...more, action: t(key) }, change, describe);
  };

  if (role === BANNED) return [item("membersUnban", NONE)];
  if (role === INVITED) return [item("membersUninvite", NONE)];
  return [
    role !== OWNER && item("adminChangeRole", role, { fields: [roleField(room, role)] }),
    item("membersRemove", NONE, { danger: true }, () => describeRemoval(view, roomId, user, false)),
    item("membersBan", BANNED, { danger: true }, () => describeRemoval(view, roomId, user, true)),
  ];
}
