import { MemberRole } from "/chat/client.js";
import { ask } from "./dialog.js";
import { h, iconButton, setText, sync } from "./dom.js";
import { explain } from "./errors.js";
import { openMenu } from "./menu.js";
import { drawAvatar, drawName, isGuest, presenceState, shortName } from "./person.js";
import { blockItem } from "./privacy.js";
import { isDirect, may } from "./room.js";
import { search } from "./rooms.js";

const { BANNED, NONE, INVITED, READER, MEMBER, MODERATOR, OWNER } = MemberRole;
const roleNames = {
  [BANNED]: "banned",
  [INVITED]: "invited",
  [READER]: "reader",
  [MODERATOR]: "moderator",
  [OWNER]: "owner",
};

/**
 * MemberList shows the members of a room with their roles, and the invited and
 * the banned users.
 */
export class MemberList {
  element = h("section", { className: "members" });
  #heading = h("h3");
  #invite = h("button", { type: "button" }, "Invite…");
  #error = h("p", { className: "error", role: "alert" });
  #list = h("ul");
  #members = [];

  constructor(app) {
    this.app = app;
    this.roomId = app.roomId;
    this.#invite.onclick = () => this.#askForName();
    this.element.append(h("header", {}, this.#heading, this.#invite), this.#error, this.#list);
  }

  async load() {
    const read = async (role) =>
      (await this.app.chat.rooms.listMembers({ roomId: this.roomId, role, pageSize: 500 })).members;
    try {
      this.#members = (await Promise.all([read(0), read(INVITED), read(BANNED)])).flat();
      this.draw(this.app.mirror.get(this.roomId)?.room);
    } catch (err) {
      setText(this.#error, explain(err));
    }
  }

  draw(room) {
    if (!room) return;
    setText(this.#heading, `${room.members} ${room.members === 1n ? "member" : "members"}`);
    this.#invite.hidden = this.app.hostStartsConversations || !may(room, "invite") || isGuest(this.app.mirror);
    const make = () =>
      h(
        "li",
        {},
        h("span", { className: "avatar", ariaHidden: "true" }),
        h("span", { className: "name" }),
        h("small"),
        h("span", { className: "hidden" }),
        iconButton("more", ""),
      );
    sync(
      this.#list,
      this.#members,
      (m) => m.name,
      make,
      (e, m) => {
        const [sign, name, role, presence, more] = e.children;
        const { mirror, me } = this.app;
        drawAvatar(sign, mirror, m.name);
        drawName(name, mirror, m.name);
        const state = m.name === me ? "you" : mirror.blocked.includes(m.name) && "blocked";
        setText(role, [state, roleNames[m.role]].filter(Boolean).join(", "));
        setText(presence, presenceState(mirror, m.name));
        const actions = [...this.#actions(room, m), blockItem(this.app, m.name)].filter(Boolean);
        more.hidden = !actions.length;
        more.ariaLabel = more.title = `Actions for ${shortName(mirror, m.name)}`;
        more.onclick = () => openMenu(more, actions);
      },
    );
  }

  /** #actions returns the changes that the user's role allows for a member. */
  #actions(room, { name, role }) {
    const isOwner = room.role === OWNER;
    if (isDirect(room) || name === this.app.me || !(isOwner || (room.role === MODERATOR && role < MODERATOR)))
      return [];
    const set = (label, to, danger) => ({ label, danger, run: () => this.#setRole(name, to, role === BANNED) });
    if (role === BANNED) return [set("End the ban", NONE)];
    if (role === INVITED) return [set("Withdraw the invitation", NONE)];
    return [
      role !== MEMBER && set("Make a member", MEMBER),
      isOwner && role !== MODERATOR && set("Make a moderator", MODERATOR),
      isOwner && { label: "Make the owner…", run: () => this.#transfer(name) },
      role !== READER && set("Make a reader", READER),
      set("Remove from the room", NONE, true),
      set("Ban from the room", BANNED, true),
    ].filter(Boolean);
  }

  async #setRole(user, role, endBan) {
    setText(this.#error, "");
    await this.app.chat.rooms
      .setRole({ roomId: this.roomId, user, role, endBan })
      .catch((err) => setText(this.#error, explain(err)));
    await this.load(); // a large room has no event for a removal
  }

  #transfer(user) {
    const title = `Make ${shortName(this.app.mirror, user)} the owner?`;
    ask({ title, text: "You become a moderator.", action: "Make the owner", danger: true }, () =>
      this.app.chat.rooms.setRole({ roomId: this.roomId, user, role: OWNER }),
    );
  }

  #askForName() {
    const { chat } = this.app;
    const users = new Map(); // by their suggestions, which contain no IDs
    const toSuggestion = ({ name, nameIsId, displayName }) => {
      const label = nameIsId ? displayName || "Unnamed user" : name;
      let unique = label;
      for (let n = 2; (users.get(unique) ?? name) !== name; n++) unique = `${label} (${n})`;
      users.set(unique, name);
      return unique;
    };
    const suggest = async (text) => (await search(chat.accounts.listAccounts, text)).accounts.map(toSuggestion);
    ask(
      { title: "Invite a user", fields: [{ name: "user", label: "Name", required: true, suggest }], action: "Invite" },
      async ({ user }) => {
        await chat.rooms.setRole({ roomId: this.roomId, user: users.get(user) ?? user, role: INVITED });
        void this.load(); // a large room has no event for an invitation
      },
    );
  }
}
