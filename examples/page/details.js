import { MemberRole, RoomKind } from "/chat/client.js";
import { showFiltered } from "./collection.js";
import { ask } from "./dialog.js";
import { h, icon, setText, sync } from "./dom.js";
import { MemberList } from "./members.js";
import { closePanel, openPanel } from "./panel.js";
import { blockItem } from "./privacy.js";
import { isDirect, may, names, title } from "./room.js";
import { changeRules } from "./rules.js";

const { OWNER } = MemberRole;

/** Rooms with more members than this cannot be archived. */
const maxArchiveMembers = 100;

/**
 * showDetails shows the topic, the settings and the members of the open room in
 * the panel.
 */
export function showDetails(app) {
  const { mirror, roomId } = app;
  const about = h("p", { className: "about" });
  const settings = h("div", { className: "rows" });
  const members = new MemberList(app);
  const draw = () => {
    const room = mirror.get(roomId)?.room;
    if (!room) return closePanel();
    setText(about, room.topic);
    sync(
      settings,
      rows(app, room),
      (r) => r.label,
      (r) => h("button", { type: "button", className: r.danger ? "danger" : "" }, icon(r.icon), r.label),
      (b, r) => (b.onclick = r.run),
    );
    members.draw(room);
  };
  const unsubscribe = mirror.subscribe((event) => {
    // In a large room, roomChanged stands for the changes of other members.
    const { case: kind, value } = event?.kind ?? {};
    if (kind === "memberChanged" ? value.roomId === roomId : kind === "roomChanged" && value.room.id === roomId)
      members.load();
    draw();
  });
  openPanel(title(mirror.get(roomId).room, mirror), [about, settings, members.element], { whenClosed: unsubscribe });
  draw();
  members.load();
}

/** rows returns a row for each thing that the user may do with a room. */
function rows(app, room) {
  const goBack = () => showDetails(app);
  const all = [
    { icon: "pin", label: "Pinned messages", run: () => showFiltered(app, "PINNED", goBack) },
    { icon: "file", label: "Attachments", run: () => showFiltered(app, "FILES", goBack) },
    { icon: "mention", label: "Mentions of you", run: () => showFiltered(app, "MENTIONS", goBack) },
    may(room, "update") && { icon: "pencil", label: "Change name and topic…", run: () => changeRoom(app, room) },
    room.role === OWNER && { icon: "rules", label: "Change rules…", run: () => changeRules(app, room) },
    room.members <= maxArchiveMembers && {
      icon: "archive",
      label: room.archived ? "Restore from archive…" : "Archive room…",
      run: () => archive(app, room),
    },
    blockItem(app, room.peer),
    !isDirect(room) && { icon: "leave", label: "Leave room…", run: () => leave(app, room), danger: true },
    room.role === OWNER && { icon: "trash", label: "Delete room…", run: () => deleteRoom(app, room), danger: true },
  ];
  return all.filter(Boolean);
}

function changeRoom({ chat }, room) {
  const fields = [
    { name: "name", label: "Name", value: title(room), required: true, maxLength: 64 },
    { name: "topic", label: "Topic", value: room.topic, maxLength: 250 },
  ];
  ask({ title: "Change name and topic", fields, action: "Save" }, ({ name, topic }) =>
    chat.rooms.updateRoom({ roomId: room.id, topic, ...(name !== title(room) && names(name)) }),
  );
}

function archive({ chat, open }, room) {
  const [action, text] = room.archived
    ? ["Restore", "The room returns to your list."]
    : ["Archive", "The room leaves your list until its next message."];
  ask({ title: `${action} ${title(room)}?`, text, action }, async () => {
    await chat.rooms.archiveRoom({ roomId: room.id, restore: room.archived });
    if (!room.archived) open("");
  });
}

function leave({ chat, open }, room) {
  const text = [
    room.role === OWNER && "A moderator or the oldest member becomes the owner.",
    room.kind === RoomKind.PRIVATE ? "To return, you need a new invitation." : "You can join again at any time.",
  ];
  ask(
    { title: `Leave ${title(room)}?`, text: text.filter(Boolean).join(" "), action: "Leave", danger: true },
    async () => {
      await chat.rooms.leaveRoom({ roomId: room.id });
      open("");
    },
  );
}

function deleteRoom({ chat, open }, room) {
  ask(
    {
      title: `Delete ${title(room)}?`,
      text: "Nobody can read its messages afterwards. This cannot be undone.",
      action: "Delete room",
      danger: true,
    },
    async () => {
      await chat.rooms.deleteRoom({ roomId: room.id });
      open("");
    },
  );
}
