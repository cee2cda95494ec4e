import { RoomKind } from "../client.js";
import { ask } from "./dialog.js";
import { button, createPagedList, heading, menuButton, row, searchField, tag } from "./elements.js";
import { formatCount } from "./format.js";
import { roleTag } from "./members.js";
import { isDirect } from "./names.js";
import { deleteMessageById } from "./reports.js";

/**
 * roomsSection lists all public and private rooms, or the rooms of one user.
 */
export function roomsSection(app, { user }) {
  const search = searchField("Find a room", () => rooms.restart());
  const rooms = createPagedList({
    read: (page, options) => app.admin.listRooms({ ...page, user, pattern: search.value.trim() }, options),
    field: "rooms",
    createRow: (room) => createRow(app, room, rooms.reload),
    emptyText: "No rooms were found.",
  });
  const action = button("Delete message by ID…", () => deleteMessageById(app));
  return [heading(user ? `Rooms of ${user}` : "Rooms", action), search, rooms.element];
}

function createRow(app, room, reload) {
  if (isDirect(room)) return row(room.peer || "deleted account", [tag("direct")], [room.id]);
  return row(
    room.name,
    [
      room.kind === RoomKind.PRIVATE && tag("private"),
      room.rules?.guestsAllowed && tag("allows guests"),
      roleTag(room.role),
    ],
    [room.id, room.displayName, room.topic],
    button(formatCount(room.members, "member"), () => app.open("#rooms", { room }), "link"),
    menuButton(room.name, [{ label: "Delete room…", run: () => deleteRoom(app, room, reload), danger: true }]),
  );
}

function deleteRoom({ admin }, room, reload) {
  const text = `The room ${room.id} has ${formatCount(room.members, "member")}. All its messages and threads are deleted. This cannot be undone.`;
  ask({ title: `Delete room: ${room.name}`, text, action: "Delete room", danger: true }, () =>
    admin.deleteRoom({ roomId: room.id }).then(reload),
  );
}
