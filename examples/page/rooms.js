import { isFollowed, MemberRole, reason, RoomKind } from "/chat/client.js";
import { ask } from "./dialog.js";
import { $, h, icon, iconButton, setText, sync } from "./dom.js";
import { explain } from "./errors.js";
import { openMenu } from "./menu.js";
import { formatUnread, isMuted } from "./notifications.js";
import {
  displayName,
  isGuest,
  loadNames,
  nameElement,
  nameText,
  presenceState,
  shortName,
  typingText,
} from "./person.js";
import { drawLabel, isDirect, names, shortTitle } from "./room.js";
import { showSearch } from "./search.js";
import { attachmentName } from "./text.js";

/** The number of recent threads that the list shows even if they are read. */
const recentThreads = 3;
const guestHint = "Search for the exact name of a room that allows guests, or wait for an invitation.";

/**
 * Rooms shows the conversations with their unread counts and the invitations.
 * It also finds and creates conversations.
 */
export class Rooms {
  /**
   * The number of the last search. Only the results of that search are shown.
   */
  #search = 0;
  #showsAllThreads = false;

  constructor(app) {
    this.app = app;
    const find = $("#find");
    find.oninput = () => (find.value.trim() ? this.#find(find.value.trim()) : this.#clear());
    find.onkeydown = (e) => {
      if (e.key === "Escape") this.#clear();
      if (e.key === "Enter") $("#found button")?.click();
    };
    const items = [
      { label: "Create room…", run: () => this.#create("") },
      { label: "Show all rooms and users", run: () => ($("#find").focus(), this.#find("")) },
      { label: "Show archived rooms", run: () => this.#showArchived() },
    ];
    // After an error, the button stays for another attempt.
    $("#more").onclick = () => app.mirror.loadRooms().catch(() => {});
    const add = iconButton("plus", "Add rooms", () => openMenu(add, items.slice(app.hostStartsConversations ? 1 : 0)));
    $("#rooms > header").append(add);
    $("#threads > header button").onclick = () => {
      this.#showsAllThreads = !this.#showsAllThreads;
      this.draw();
    };
    $("#side").onkeydown = (e) => {
      const step = { ArrowDown: 1, ArrowUp: -1 }[e.key];
      if (!step) return;
      const all = [find, ...$("#lists").querySelectorAll("button")].filter((e) => e.offsetParent);
      all[all.indexOf(document.activeElement) + step]?.focus();
      e.preventDefault();
    };
  }

  draw() {
    $("#rooms > header .icon").hidden = isGuest(this.app.mirror);
    if (isGuest(this.app.mirror)) setText($("#start"), guestHint);
    $("#more").hidden = !this.app.mirror.hasMoreRooms;
    const rooms = this.app.mirror.rooms.map((r) => r.room);
    const isInvitation = (r) => r.role === MemberRole.INVITED;
    const list = (section, items) =>
      sync(
        $(`${section} ul`),
        items,
        (r) => r.id,
        conversation,
        (e, r) => this.#update(e, r),
      );
    sync(
      $("#invitations ul"),
      rooms.filter(isInvitation),
      (r) => r.id,
      (r) => this.#invitation(r),
      () => {},
    );
    const byTitle = (a, b) => shortTitle(a, this.app.mirror).localeCompare(shortTitle(b, this.app.mirror));
    const isFavorite = (r) => r.notificationSettings?.favorite;
    const others = rooms.filter((r) => !isFavorite(r) && !isInvitation(r));
    list("#favorites", rooms.filter(isFavorite).sort(byTitle));
    list("#rooms", others.filter((r) => !isDirect(r)).sort(byTitle));
    list("#people", others.filter(isDirect));

    const threads = this.app.mirror.threads.map((r) => r.room);
    const current = threads.filter((r, i) => i < recentThreads || r.unread || this.#isOpen(r));
    list("#threads", this.#showsAllThreads ? threads : current);
    $("#threads > header button").hidden = current.length === threads.length;
    setText($("#threads > header button"), this.#showsAllThreads ? "Show fewer" : "Show all");
  }

  #isOpen(room) {
    const thread = this.app.thread.mirrored?.room;
    return room.id === (thread && isFollowed(thread) ? thread.id : this.app.roomId);
  }

  #update(e, room) {
    const { mirror } = this.app;
    const b = e.firstElementChild;
    const r = mirror.get(room.id);
    const [isOpen, muted] = [this.#isOpen(room), isMuted(room)];
    const preview = previewText(mirror, r);
    const inputs = [r, preview, isOpen, muted, mirror.profile(room.peer), mirror.presence(room.peer)];
    if (e.inputs?.every((old, i) => old === inputs[i])) return;
    e.inputs = inputs;
    drawLabel(b, mirror, room);
    setText($(".preview", b), preview);
    setText($(".status", b), ` ${presenceState(mirror, room.peer)}${muted ? " muted" : ""}`);
    const isMarked = !!room.notificationSettings?.markedUnread;
    const mentions = isDirect(room) ? room.unread : room.unreadMentions;
    b.classList.toggle("unread", isMarked || (room.unread > 0 && !muted));
    b.classList.toggle("muted", muted);
    b.ariaCurrent = isOpen ? "true" : null;
    const count = $(".count", b);
    count.hidden = !room.unread && !isMarked;
    count.classList.toggle("dot", !room.unread);
    count.classList.toggle("mentions", mentions > 0 && !muted);
    const n = mentions || room.unread;
    setText(count.firstChild, `${mentions && !isDirect(room) ? "@" : ""}${n ? formatUnread(n) : ""}`);
    setText(count.lastChild, mentions && !isDirect(room) ? " mentions" : " unread");
    b.onclick = () => this.app.open(r.key);
  }

  #invitation(room) {
    const { chat, mirror, open } = this.app;
    const error = h("p", { className: "error", role: "alert" });
    const answer = (call) => async () => {
      try {
        await call({ roomId: room.id });
      } catch (err) {
        setText(error, explain(err));
      }
    };
    const accept = answer(async ({ roomId }) => {
      await chat.rooms.joinRoom({ room: { case: "roomId", value: roomId } });
      open(roomId);
    });
    const sign = h("span", { className: "avatar", ariaHidden: "true" });
    const e = h(
      "li",
      {},
      h(
        "p",
        {},
        sign,
        h("span", {}, h("strong", { className: "name" }), inviterLine(this.app.mirror, room)),
      ),
      h(
        "div",
        { className: "buttons" },
        h("button", { type: "button", onclick: answer(chat.rooms.leaveRoom) }, "Decline"),
        h("button", { type: "button", className: "primary", onclick: accept }, "Join"),
      ),
      error,
    );
    drawLabel(e, mirror, room);
    return e;
  }

  /**
   * #find lists the users and rooms whose names contain the text. It also
   * offers to search messages and to create a room.
   */
  async #find(text) {
    const number = ++this.#search;
    const { chat, mirror, me } = this.app;
    const [people, rooms] = await Promise.all([
      search(chat.accounts.listAccounts, text).catch(() => ({ accounts: [] })),
      search(chat.rooms.searchRooms, text).catch(() => ({ rooms: [] })),
    ]);
    if (number !== this.#search) return;
    const matches = (r) =>
      [shortTitle(r, mirror), displayName(mirror.profile(r.peer))].some((name) =>
        name.toLowerCase().includes(text.toLowerCase()),
      );
    const own = mirror.rooms.map((r) => r.room).filter((r) => r.role !== MemberRole.INVITED && matches(r));
    const found = [
      ...own.map((room) => ({ room, open: async () => ({ room }) })),
      ...rooms.rooms
        .filter(({ id }) => !own.some((r) => r.id === id))
        .map((room) => ({ room, open: () => chat.rooms.joinRoom({ room: { case: "name", value: room.name } }) })),
      ...people.accounts
        .filter((a) => a.name !== me && !isGuest(mirror) && !own.some((r) => r.peer === a.name))
        .filter(() => !this.app.hostStartsConversations)
        .map(({ name }) => ({
          room: { id: `@${name}`, kind: RoomKind.DIRECT, peer: name },
          open: () => chat.rooms.openDirectRoom({ name }),
        })),
    ];
    this.#showFound("Results", found);
    const [list, asGuest] = [$("#found ul"), isGuest(this.app.mirror)];
    if (asGuest && !found.length) list.append(h("li", { className: "empty" }, guestHint));
    if (text)
      list.append(offer("search", `Search messages for “${text}”`, () => (this.#clear(), showSearch(this.app, text))));
    if (text && !asGuest && !this.app.hostStartsConversations)
      list.append(offer("plus", `Create room “${text}”…`, () => this.#create(text)));
  }

  /** #showArchived lists a page of the archived rooms as results. */
  async #showArchived(pageToken = "") {
    const number = ++this.#search;
    const page = await this.app.chat.rooms
      .listRooms({ archived: true, pageToken })
      .catch((err) => ({ rooms: [], error: explain(err) }));
    if (number !== this.#search) return;
    const { rooms, nextPageToken, error } = page;
    if (!rooms.length && nextPageToken) return this.#showArchived(nextPageToken);
    const found = rooms.map((room) => ({ room, open: async () => ({ room }) }));
    this.#showFound("Archived rooms", found);
    const list = $("#found ul");
    if (!rooms.length) list.append(h("li", { className: "empty" }, error ?? "No archived rooms."));
    if (nextPageToken) list.append(offer("down", "Older rooms", () => this.#showArchived(nextPageToken)));
    list.append(offer("close", "Close", () => this.#clear()));
  }

  #showFound(heading, found) {
    const { mirror } = this.app;
    setText($("#found h2"), heading);
    $("#found").hidden = false;
    sync(
      $("#found ul"),
      found,
      (f) => f.room.id,
      conversation,
      (e, f) => {
        drawLabel(e, mirror, f.room);
        loadNames(mirror, [f.room.peer]).then(() => drawLabel(e, mirror, f.room));
        e.firstElementChild.onclick = () => this.#open(f.open);
      },
    );
  }

  async #open(call) {
    try {
      const { room } = await call();
      this.#clear();
      this.app.open(room.id);
    } catch (err) {
      const text =
        isGuest(this.app.mirror) && reason(err) === "NOT_ALLOWED"
          ? "You need an invitation to this room."
          : explain(err);
      $("#found ul").append(h("li", { className: "error", role: "alert" }, text));
    }
  }

  #create(name) {
    const fields = [
      { name: "name", label: "Name", value: name, required: true, maxLength: 64 },
      { name: "topic", label: "Topic", maxLength: 250, hint: "What the room is about. You can change it later." },
      { name: "isPrivate", type: "checkbox", label: "Private: users need an invitation" },
    ];
    ask({ title: "Create room", fields, action: "Create room" }, async ({ name, topic, isPrivate }) => {
      const { room } = await this.app.chat.rooms.createRoom({
        ...names(name),
        topic,
        kind: isPrivate ? RoomKind.PRIVATE : RoomKind.PUBLIC,
      });
      this.#clear();
      this.app.open(room.id);
    });
  }

  #clear() {
    this.#search++;
    $("#find").value = "";
    $("#found").hidden = true;
    $("#found ul").replaceChildren();
  }
}

/**
 * search finds the names that contain a text. list is the method that lists
 * accounts or rooms. Without a public directory, only a whole name has a
 * result, so search also tries the text as a whole name.
 */
export async function search(list, text) {
  if (!text) return list({ pageSize: 100 });
  const page = await list({ pattern: `*${text}*`, pageSize: 8 });
  return (page.accounts ?? page.rooms).length ? page : list({ pattern: text });
}

const offer = (sign, label, onclick) =>
  h("li", {}, h("button", { type: "button", onclick }, h("span", { className: "avatar sign" }, icon(sign)), label));

const conversation = () =>
  h(
    "li",
    {},
    h(
      "button",
      { type: "button" },
      h("span", { className: "avatar", ariaHidden: "true" }),
      h("span", { className: "summary" }, h("span", { className: "name" }), h("span", { className: "preview" })),
      h("span", { className: "status hidden" }),
      icon("muted"),
      h("span", { className: "count", hidden: true }, h("span"), h("span", { className: "hidden" })),
    ),
  );

/** previewText returns the newest message of a room as one line. */
function previewText(mirror, { room, messages, typing }) {
  if (typing.length) return typingText(mirror, typing);
  const m = messages.at(-1);
  if (!m) return "";
  if (m.deleteTime) return "Message deleted";
  const sender = m.sender === mirror.user ? "You" : isDirect(room) ? "" : nameText(mirror, m.sender);
  return [sender, m.text.slice(0, 200) || attachmentName(m.attachments[0])].filter(Boolean).join(": ");
}

const inviterLine = (mirror, { inviter }) =>
  nameElement("small", {}, mirror, [inviter], () => `${inviter ? shortName(mirror, inviter) : "Somebody"} invites you`);
