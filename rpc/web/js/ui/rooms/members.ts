import { MemberRole, RestrictionKind, type Member, type Restriction, type Room } from "chat-client";
import { css, html, nothing } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { confirmPlan } from "../widgets/confirm.ts";
import { applyChange, planChange, roleChange, sendChange, sendSeen } from "../widgets/roomchange.ts";
import { describeRestriction, liftItem, restrictionItem } from "../message/moderation.ts";
import { readRestrictions } from "./restrictions.ts";
import { toPattern } from "../core/directory.ts";
import { ChatElement, define } from "../core/element.ts";
import { iconButton } from "../core/icons.ts";
import { t, type Strings } from "../core/locale.ts";
import { openMenu, separator, type MenuItem, type MenuItems } from "../widgets/menu.ts";
import {
  listStyles,
  minItems,
  namePauseMs,
  Pages,
  renderEmpty,
  renderFilter,
  renderUser,
  type ReadPage,
} from "../widgets/pages.ts";
import { openPanel } from "../widgets/panel.ts";
import { isHostGuest, nameText, presenceState, shortName, watchPeople } from "../core/person.ts";
import { showProgress } from "../widgets/progress.ts";
import { blockItem, reportItem } from "../account/privacy.ts";
import { hasRoomList, isDirect, mayInvite, mayModerate, mayStart } from "../core/room.ts";
import { operation, session } from "../core/session.ts";

const { UNSPECIFIED, BANNED, NONE, INVITED, READER, MEMBER, MODERATOR, OWNER } = MemberRole;
const { MUTE, BAN } = RestrictionKind;

const roleNames: Partial<Record<MemberRole, keyof Strings>> = {
  [BANNED]: "roleBanned",
  [INVITED]: "roleInvited",
  [READER]: "roleReader",
  [MEMBER]: "roleMember",
  [MODERATOR]: "roleModerator",
  [OWNER]: "roleOwner",
};

/** A list of more users than this has a search field. */
const maxUnfiltered = 8;

const pageSize = 50;

/** The values of ListMembersRequest.role that together list all users. */
const lists = [UNSPECIFIED, INVITED, BANNED];

/**
 * readMembers reads the members of a room whose names match a pattern, then the
 * invited users, and then the banned users. A token begins with its list.
 */
function readMembers(roomId: string, pattern: string): ReadPage<Member> {
  return async (token, o) => {
    const found: Member[] = [];
    for (let list = Number(token.charAt(0)); list < lists.length; list++) {
      const request = { roomId, role: lists[list], pattern, pageSize, pageToken: token.slice(1) };
      const { members, nextPageToken } = await session.client.rooms.listMembers(request, o);
      found.push(...members);
      if (nextPageToken) return [found, list + nextPageToken];
      token = "";

      // The members that a search has found need not wait for the other lists.
      // Pages shows a short page, and reads on by itself.
      const isShort = found.length > 0 && found.length < minItems;
      if (pattern && list === 0 && isShort) return [found, String(list + 1)];
    }
    return [found, ""];
  };
}

/** Members lists the users of a room, and offers the allowed changes. */
class Members extends ChatElement {
  static properties = { roomId: {}, back: { attribute: false } };
  declare roomId: string;

  /** The function that shows this list again after the list of invitees. */
  declare back: () => void;

  static styles = [
    listStyles,
    css`
      chat-members {
        display: block;
        border-top: 1px solid var(--line);
      }
      chat-members > header {
        display: flex;
        align-items: center;
        gap: 8px;
        min-height: 48px;
        padding: 8px 16px 2px;
      }
      chat-members > header h3 {
        flex: 1;
        color: var(--soft);
        font-size: 0.87em;
        font-weight: 600;
      }
      chat-members > header .button {
        padding: 4px 10px;
        font-size: 0.9em;
      }
      chat-panel chat-members .filter {
        margin-block-start: 4px;
      }
    `,
  ];

  // In a large room, roomChanged stands for the changes of other members.
  #pages = new Pages<Member>(this, (kind) =>
    kind.case === "memberChanged"
      ? kind.value.roomId === this.roomId
      : kind.case === "roomChanged" && kind.value.room?.id === this.roomId,
  );
  #restrictions = new Pages<Restriction>(this, () => false);
  #hasFilter = false;

  /** Whether the user was a moderator at the last update. */
  #isModerator = false;

  protected firstUpdated() {
    this.#pages.start(readMembers(this.roomId, ""));
  }

  /** The user's role can change while the list is open. */
  protected updated() {
    const isModerator = (session.mirror.get(this.roomId)?.room.role ?? NONE) >= MODERATOR;
    if (isModerator === this.#isModerator) return;

    this.#isModerator = isModerator;
    this.#restrictions.start(isModerator ? readRestrictions(this.roomId) : undefined);
  }

  protected render() {
    const room = session.mirror.get(this.roomId)?.room;
    if (!room) return nothing;

    const { items, isComplete } = this.#pages;
    // A list that still grows is not sorted, or its rows would move.
    const members = isComplete ? [...items].sort((a, b) => b.role - a.role) : items;
    watchPeople(members.map((m) => m.name));
    this.#hasFilter ||= members.length > maxUnfiltered;

    // A room that hides its audience lists only those whom the user has met there.
    const isSearch = !!this.querySelector("input")?.value;
    const omitsSome =
      room.hidesAudience && !this.#isModerator && isComplete && !isSearch && items.length < room.members;

    const invite = () => showInvitees(this, room.id, this.back);
    const find = (text: string) => this.#pages.startAfterPause(readMembers(room.id, toPattern(text)), namePauseMs);
    return html`<header>
        <h3>${t("memberCount", { count: room.members })}</h3>
        ${
          mayInvite(room)
            ? html`<button type="button" class="button" @click=${invite}>${t("inviteItem")}</button>`
            : nothing
        }
      </header>
      ${this.#hasFilter ? renderFilter(t("membersFind"), "", find) : nothing}
      <ul class="users">${repeat(
        members,
        (m, i) => m.name || i,
        (m) => this.#renderMember(room, m),
      )}</ul>
      ${
        omitsSome
          ? html`<div class="list-end">${renderEmpty("lock", t("membersHidden"))}</div>`
          : this.#pages.renderEnd("search", t("membersEmpty"))
      }`;
  }

  #renderMember(room: Room, member: Member) {
    const { name, role } = member;
    const restrictions = this.#restrictions.items.filter(
      (r) => r.user === name && (r.kind === MUTE || role === BANNED),
    );
    const notes = [
      role !== MEMBER && !restrictions.some((r) => r.kind === BAN) && t(roleNames[role]!),
      ...restrictions.map(describeRestriction),
      name === session.user ? t("membersYou") : session.mirror.blocked.includes(name) && t("membersBlocked"),
    ];

    const own = [this.#messageItem(room, name), reportItem(this, name, room.id), blockItem(this, name)].filter(
      (item) => !!item,
    );
    const moderation = this.#moderationItems(room, member, restrictions).filter((item) => !!item);
    const items: MenuItems = [...moderation, moderation.length > 0 && own.length > 0 && separator, ...own];

    const label = t("membersActions", { name: shortName(name) });
    const presence = presenceState(name);
    return renderUser(
      name,
      notes.filter(Boolean).join(" · "),
      html`<span class="spoken">${presence && t(presence)}</span>
        ${items.some(Boolean) ? iconButton("more", label, (button) => openMenu(button, items)) : nothing}`,
    );
  }

  #messageItem(room: Room, name: string): MenuItem | undefined {
    if (!name || name === session.user || isDirect(room) || session.mirror.blocked.includes(name)) return;
    if (!hasRoomList(this) || !mayStart() || isHostGuest(name)) return;

    const run = async () => {
      const response = await operation().rooms.openDirectRoom({ name });
      this.navigate({ key: response.room!.id });
    };
    return { label: t("membersMessage"), run };
  }

  /** #moderationItems returns the changes that the user's role allows. */
  #moderationItems(room: Room, member: Member, restrictions: Restriction[]): MenuItems {
    const { name, role } = member;
    if (!name || !mayModerate(room) || role >= room.role) return [];

    const item = (key: keyof Strings, to: MemberRole, danger = false) => {
      const question = { title: t("preview", { name: nameText(name), text: t(key) }), action: t(key), danger: true };
      return { label: t(key), danger, run: () => applyChange(this, roleChange(room.id, name, to, role), question) };
    };
    const ban = restrictions.find((r) => r.kind === BAN) ?? { user: name, kind: BAN };
    if (role === BANNED) return [liftItem(room, ban)];
    if (role === INVITED) return [item("membersUninvite", NONE)];

    const isOwner = room.role === OWNER;
    const mute = restrictions.find((r) => r.kind === MUTE);
    return [
      isOwner && { label: t("transferItem"), run: () => this.#transfer(member) },
      isOwner && role !== MODERATOR && item("membersMakeModerator", MODERATOR),
      role !== MEMBER && item("membersMakeMember", MEMBER),
      role !== READER && item("membersMakeReader", READER),
      mute && liftItem(room, mute),
      restrictionItem(this, room, member, MUTE),
      item("membersRemove", NONE, true),
      restrictionItem(this, room, member, BAN),
    ];
  }

  #transfer({ name, role }: Member) {
    const question = { title: t("transferTitle", { name: nameText(name) }), action: t("transferAction"), danger: true };
    const change = roleChange(this.roomId, name, OWNER, role);
    const readPlan = () => planChange(change, () => [t("transferText")]);
    return confirmPlan(this, question, readPlan, (_, op, expected) => sendChange(change, op, expected));
  }
}
define("chat-members", Members);

/** showInvitees opens the panel in which the user invites others to a room. */
export function showInvitees(from: Node, roomId: string, back?: () => void) {
  const body = html`<chat-invitees .roomId=${roomId}></chat-invitees>`;
  openPanel(from, { title: t("inviteTitle"), body, back, roomId });
}

/** Invitees finds users by their names or display names, and invites them. */
class Invitees extends ChatElement {
  static properties = { roomId: {} };
  declare roomId: string;

  static styles = listStyles;

  #pages = new Pages<string>(this, (kind) => kind.case === "memberChanged" && kind.value.roomId === this.roomId);

  /** The roles of the listed users, as far as they are known. */
  #roles = new Map<string, MemberRole>();

  protected firstUpdated() {
    this.querySelector("input")!.focus({ preventScroll: true });
  }

  #find(pattern: string) {
    const { accounts, rooms } = session.client;
    const read: ReadPage<string> = async (pageToken, o) => {
      const readRole = (role: MemberRole) => rooms.listMembers({ roomId: this.roomId, role, pattern, pageSize }, o);
      const [page, ...known] = await Promise.all([
        accounts.listAccounts({ pattern, pageSize, pageToken }, o),
        ...lists.map(readRole),
      ]);
      this.#roles = new Map(known.flatMap((list) => list.members.map((m) => [m.name, m.role])));
      return [page.accounts.map((a) => a.name), page.nextPageToken];
    };
    this.#pages.startAfterPause(pattern ? read : undefined, namePauseMs);
  }

  async #invite(user: string) {
    await sendSeen(roleChange(this.roomId, user, INVITED, NONE));
    this.#roles.set(user, INVITED); // a large room has no event for it
    this.requestUpdate();
    this.querySelector("input")!.focus({ preventScroll: true });
  }

  protected render() {
    const renderInvitee = (user: string) => {
      const role = this.#roles.get(user);
      const button = html`<button type="button" class="button" aria-label=${t("inviteUser", { name: shortName(user) })}
        @click=${() => showProgress(this, this.#invite(user))}>${t("inviteAction")}</button>`;
      return role ? renderUser(user, t(roleNames[role]!), nothing) : renderUser(user, "", button);
    };

    const { isComplete, items } = this.#pages;
    return html`${renderFilter(t("inviteFind"), "", (text) => this.#find(toPattern(text)))}
      <ul class="users" aria-live="polite">${repeat(items, String, renderInvitee)}</ul>
      ${this.#pages.renderEnd("search", t(isComplete ? "inviteEmpty" : "inviteHint"))}`;
  }
}
define("chat-invitees", Invitees);
