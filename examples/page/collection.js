import { MessageFilter, Order, timestampDate, toRoom } from "/chat/client.js";
import { dayAndTime, h, iconButton, setText } from "./dom.js";
import { explain } from "./errors.js";
import { createFile } from "./files.js";
import { openPanel } from "./panel.js";
import { loadNames, nameElement, nameText, senderName } from "./person.js";
import { describePlace } from "./room.js";

const filters = {
  PINNED: ["Pinned messages", "Nothing is pinned. The menu of a message pins it for everybody."],
  FILES: ["Attachments", "Nobody has sent an attachment."],
  MENTIONS: ["Mentions of you", "Nobody has mentioned you here."],
};

/**
 * showFiltered lists the pinned messages, the files or the mentions of a room
 * in the panel.
 */
export function showFiltered(app, filter, goBack) {
  const [heading, empty] = filters[filter];
  const read = (pageToken) =>
    app.chat.messages.listMessages({ target: toRoom(app.roomId), filter: MessageFilter[filter], pageToken });
  showCollection(app, heading, empty, read, { goBack });
}

/**
 * showFrom lists the messages of a room from a sequence number on. The page
 * uses it to show a message that is too old for the main list.
 */
export function showFrom(app, roomId, seq) {
  const range = { target: toRoom(roomId), afterSeq: seq - 1n, order: Order.OLDEST_FIRST };
  showCollection(
    app,
    "Earlier messages",
    "This message no longer exists.",
    (pageToken) => app.chat.messages.listMessages({ ...range, pageToken }),
    {},
  );
}

/** showSaved lists the messages that the user has saved in all rooms. */
export function showSaved(app) {
  const remove = (m) => app.chat.messages.saveMessage({ roomId: m.roomId, seq: m.seq, remove: true });
  const read = (pageToken) => app.chat.messages.listSavedMessages({ pageToken });
  showCollection(app, "Saved messages", "The menu of a message saves it for you alone.", read, { remove });
}

function showCollection(app, heading, empty, read, { remove, goBack }) {
  const list = h("ul", { className: "collection" });
  const note = h("p", { className: "empty" });
  const more = h("button", { type: "button", hidden: true }, "Show more");
  const load = async (pageToken = "") => {
    setText(note, "Loading…");
    more.hidden = true;
    try {
      const page = await read(pageToken);
      list.append(...page.messages.map((m) => entry(app, m, { remove })));
      more.hidden = !page.nextPageToken;
      more.onclick = () => load(page.nextPageToken);
      setText(note, list.childElementCount || page.nextPageToken ? "" : empty);
    } catch (err) {
      setText(note, explain(err));
      more.hidden = false;
      more.onclick = () => load(pageToken);
    }
  };
  openPanel(heading, [list, note, more], { goBack });
  load();
}

/**
 * entry returns an item of a list that leads to a message. The item shows
 * content, which by default is the text of the message.
 */
export function entry(app, m, { remove, content = [m.text], withPlace = m.roomId !== app.roomId }) {
  const time = dayAndTime.format(timestampDate(m.createTime));
  let room = app.mirror.get(m.roomId)?.room;
  const sender = () => (m.sender ? nameText(app.mirror, m.sender) : senderName(app.mirror, m));
  const describe = () => `${sender()}${withPlace ? describeDestination(app, m, room) : ""}, ${time}`;
  const by = nameElement("span", { className: "by" }, app.mirror, [m.sender, room?.peer], describe);
  if (withPlace && !room) {
    loadRoom(app, m.roomId).then((loaded) => {
      room = loaded;
      setText(by, describe());
    });
  }
  const text = h(
    "button",
    { type: "button", className: "jump", onclick: () => app.open(m.roomId, m.seq) },
    by,
    h("span", { dir: "auto" }, ...content),
  );
  const e = h("li", {}, text, ...m.attachments.map((a) => h("p", {}, createFile(a))));
  if (remove) {
    e.append(
      iconButton("close", "Remove from saved messages", async () => {
        await remove(m);
        e.remove();
      }),
    );
  }
  return e;
}

/** The calls of loadRoom that are in progress, by the ID of the room. */
const loading = new Map();

/**
 * loadRoom reads a room that the mirror does not have, such as an archived room
 * or a thread that the user does not follow. It returns undefined if that
 * fails. The entries of one room share a call.
 */
function loadRoom({ chat, mirror }, roomId) {
  const load = async () => {
    const { room } = await chat.rooms.getRoom({ roomId }).catch(() => ({}));
    if (room?.peer) await loadNames(mirror, [room.peer]);
    loading.delete(roomId);
    return room;
  };
  if (!loading.has(roomId)) loading.set(roomId, load());
  return loading.get(roomId);
}

function describeDestination({ mirror, me }, { roomId, sender }, room) {
  if (room?.peer) return ` to ${sender === me ? nameText(mirror, room.peer) : "you"}`;
  return describePlace(mirror, roomId, room);
}
