import { MemberRole, RoomKind } from "../client.js";
import { ask } from "./dialog.js";
import { button, createPagedList, heading, menuButton, row, selectField, tag } from "./elements.js";

const { UNSPECIFIED, BANNED, NONE, INVITED, READER, MEMBER, MODERATOR, OWNER } = MemberRole;
const roleNames = {
  [BANNED]: "banned",
  [INVITED]: "invited",
  [READER]: "reader",
  [MODERATOR]: "moderator",
  [OWNER]: "owner",
};
const filters = [
  [UNSPECIFIED, "Members"],
  [INVITED, "Invited users"],
  [BANNED, "Banned users"],
];
const roleField = {
  name: "role",
  type: "select",
  label: "Role",
  hint: "With a new owner, the former one becomes a moderator.",
  options: [
    [READER, "Reader"],
    [MEMBER, "Member"],
    [MODERATOR, "Moderator"],
    [OWNER, "Owner"],
  ],
};

export const roleTag = (role) => roleNames[role] && tag(roleNames[role], role === BANNED ? "bad" : "");

export function membersSection({ admin }, { room }) {
  const setRole = ({ user, role, endBan }) =>
    admin.setRole({ roomId: room.id, user, role: +role, endBan }).then(members.reload);
  const filter = selectField("Role", filters, () => members.restart());
  const members = createPagedList({
    read: (page, options) => admin.listMembers({ ...page, roomId: room.id, role: +filter.value }, options),
    field: "members",
    createRow: (m) => row(m.name, [roleTag(m.role)], [], menuButton(m.name, memberItems(room, m, setRole))),
    emptyText: "The room has no such users.",
  });
  const text = "The user needs no invitation, and can then read the room. The other members see the new member.";
  const fields = [
    { name: "user", label: "Name", required: true, autocapitalize: "none" },
    { ...roleField, value: MEMBER },
  ];
  const add = () => ask({ title: "Add member", text, fields, action: "Add member" }, setRole);
  return [heading(`Members of ${room.name}`, button("Add member…", add, "primary")), filter, members.element];
}

function memberItems(room, { name: user, role }, setRole) {
  const item = (action, dialog, newRole) => ({
    label: `${action}…`,
    danger: dialog.danger,
    run: () =>
      ask({ title: `${action}: ${user}`, action, ...dialog }, (values) =>
        setRole({ user, role: newRole, endBan: role === BANNED, ...values }),
      ),
  });
  if (role === BANNED) return [item("End the ban", {}, NONE)];
  if (role === INVITED) return [item("Withdraw the invitation", {}, NONE)];
  const text =
    room.kind === RoomKind.PRIVATE ? "If this is its last member, the room is deleted with all messages." : "";
  return [
    role !== OWNER && item("Change role", { fields: [{ ...roleField, value: role }] }),
    item("Remove from the room", { text, danger: true }, NONE),
    item("Ban from the room", { text, danger: true }, BANNED),
  ];
}
