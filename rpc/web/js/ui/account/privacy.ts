import {
  reason,
  rejectionOf,
  timestampDate,
  toRoom,
  type Message,
  type MirroredMessage,
  type Privacy,
} from "chat-client";
import { css, html, nothing } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { ask, type Field, type Submit } from "../widgets/dialog.ts";
import { ChatElement, define } from "../core/element.ts";
import { explain } from "../core/errors.ts";
import { formatDayAndTime, t, type Strings } from "../core/locale.ts";
import type { MenuItem } from "../widgets/menu.ts";
import { listStyles, renderEmpty, renderUser } from "../widgets/pages.ts";
import { openPanel } from "../widgets/panel.ts";
import { displayName, isolate, loadNames, nameText, renderFace, senderName, shortName } from "../core/person.ts";
import { uploadAvatar } from "../media/photo.ts";
import { showProgress } from "../widgets/progress.ts";
import { blockedPartner, isDirect, muteIn } from "../core/room.ts";
import { operation, session } from "../core/session.ts";

/** The browser may ask the user before a download, so its URL lasts a while. */
const downloadLifeMs = 60_000;

/** The number of recent rooms in which a report looks for a blocked user. */
const maxReportRooms = 10;

/** The number of messages of a deleted run among which a report can choose. */
const maxReportChoices = 100;

/** editProfile lets the user change the profile and the privacy settings. */
export async function editProfile(from: Element) {
  const root = from.getRootNode();
  const { accounts } = session.client;
  const account = session.mirror.account ?? (await accounts.getOwnAccount({})).account!;

  const checkbox = (name: keyof Privacy, key: keyof Strings, hint: keyof Strings) => ({
    name,
    label: t(key),
    hint: t(hint),
    type: "checkbox",
    value: !!account.privacy?.[name],
  });
  // Others would see a new name or picture beside the user's earlier messages.
  const isFrozen = !!muteIn() || session.mirror.rooms.some(({ room }) => room.restriction);
  const nameHint = account.nameIsId ? "" : t("profileNameHint", { name: isolate(`@${account.name}`) });
  const nameField = {
    name: "displayName",
    label: t("profileName"),
    value: account.displayName,
    readOnly: isFrozen,
    hint: isFrozen ? t("profileFrozen") : nameHint,
  };
  const isHostName = account.displayNameFromHost || account.nameIsId;
  const showsContacts = session.usersStartConversations || account.privacy?.rejectNewContacts;
  const fields: Field[] = [
    ...(isHostName ? [] : [nameField]),
    checkbox("hidePresence", "profilePresence", "profilePresenceHint"),
    checkbox("hideReadMarkers", "profileMarkers", "profileMarkersHint"),
    ...(showsContacts ? [checkbox("rejectNewContacts", "profileContacts", "profileContactsHint")] : []),
  ];

  const mayChangeAvatar = !account.avatarFromHost && session.limits?.storesFiles;
  const avatar = Object.assign(new OwnAvatar(), { isFrozen });
  const question = { title: t("profileTitle"), text: mayChangeAvatar && avatar, fields, action: t("save") };
  ask(root, question, async (values, op) => {
    // Another session may have changed the other fields in the meantime.
    const changed = fields.filter(({ name, value }) => values[name] !== value);
    const changes = Object.fromEntries(changed.map(({ name }) => [name, values[name]]));
    await op.accounts.updateAccount({ ...changes, avatarUri: await avatar.chosenUri });
  });
}

/** OwnAvatar shows the picture of the user, or the one that the user has chosen for it. */
class OwnAvatar extends ChatElement {
  /** The address of the chosen picture once it is uploaded, "" for no picture, or undefined for the old one. */
  chosenUri?: Promise<string | undefined>;

  /** Whether the user can only remove the picture. */
  isFrozen = false;

  static styles = css`
    chat-own-avatar {
      --size: 56px;
      display: flex;
      flex-wrap: wrap;
      align-items: center;
      gap: 8px;
      color: var(--ink);
    }
    chat-own-avatar .avatar {
      margin-inline-end: 6px;
    }
    chat-own-avatar .button {
      padding: 5px 11px;
      font-size: 0.9em;
    }
    chat-own-avatar p {
      width: 100%;
      font-size: 0.9em;
    }
    chat-own-avatar p:empty {
      position: absolute;
    }
  `;

  #status: unknown = nothing;
  #shownUri?: string; // the result of chosenUri

  async #change(file?: File) {
    this.#setStatus(file ? t("profileUploading") : nothing);
    const choice = file ? uploadAvatar(file).then(({ uri }) => uri) : Promise.resolve("");
    this.chosenUri = choice;

    const result = await choice.then(
      (uri) => ({ uri, error: "" }),
      (err) => ({ uri: this.#shownUri, error: explain(err) }),
    );
    if (choice !== this.chosenUri) return;

    this.#shownUri = result.uri;
    this.chosenUri = Promise.resolve(result.uri);
    this.#setStatus(result.error ? html`<span class="error">${result.error}</span>` : nothing);
  }

  #setStatus(status: unknown) {
    this.#status = status;
    this.requestUpdate();
  }

  #choose(e: Event) {
    const input = e.target as HTMLInputElement;
    if (input.files?.length) void this.#change(input.files[0]);
    input.value = ""; // the same file can be chosen again after an error
  }

  protected render() {
    const pick = () => this.querySelector("input")!.click();
    const remove = () => {
      this.querySelector("button")!.focus();
      void this.#change();
    };

    const { account } = session.mirror;
    const avatarUri = this.#shownUri ?? account?.avatarUri;
    return html`${renderFace(session.user, displayName(account) || shortName(session.user), { avatarUri })}
      <input type="file" accept="image/*" hidden @change=${this.#choose} />
      <button type="button" class="button" ?hidden=${this.isFrozen} @click=${pick}>${t("profilePicture")}</button>
      ${
        avatarUri
          ? html`<button type="button" class="button" @click=${remove}>${t("profileNoPicture")}</button>`
          : nothing
      }
      <p role="status">${this.#status}</p>`;
  }
}
define("chat-own-avatar", OwnAvatar);

/** downloadData saves the data of the user in a file. */
export function downloadData(from: Element) {
  ask(from, { title: t("exportTitle"), text: t("exportText"), action: t("exportAction") }, async () => {
    const href = URL.createObjectURL(await session.client.exportZip());
    Object.assign(document.createElement("a"), { href, download: `chat-${shortName(session.user)}.zip` }).click();
    setTimeout(() => URL.revokeObjectURL(href), downloadLifeMs);
  });
}

/** reportMessage asks for a complaint about a message, and sends it. */
export function reportMessage(from: Element, { roomId, seq, sender }: Message) {
  const mayBlock = sender && !session.mirror.blocked.includes(sender);
  const block = { name: "block", type: "checkbox", label: t("reportBlock", { name: nameText(sender) }) };
  askForReport(from, t("reportText"), mayBlock ? [block] : [], async ({ reason, block }, op) => {
    if (block) await op.accounts.blockAccount({ user: sender });
    await op.messages.reportMessage({ roomId, seq, reason });
  });
}

/**
 * reportDeleted is reportMessage for a deleted message, which the record of its
 * room still has. For a run of them, the user chooses by sender and time.
 */
export async function reportDeleted(from: Element, last: MirroredMessage) {
  const { roomId, seq, deletedRun } = last;
  if (!deletedRun) return reportMessage(from, last);

  const root = from.getRootNode();
  const range = { afterSeq: deletedRun.firstSeq - 1n, beforeSeq: seq + 1n, pageSize: maxReportChoices };
  const page = await session.client.messages.listMessages({ target: toRoom(roomId), ...range });
  const messages = page.messages.filter((m) => m.sender !== session.user);
  if (!messages.length) throw new Error(t("reportOnlyOwn"));
  await loadNames(messages.map((m) => m.sender));

  const toOption = (m: Message): [string, string] => [
    `${m.seq}`,
    `${senderName(m)} · ${formatDayAndTime(timestampDate(m.createTime!))}`,
  ];
  const choice = { name: "seq", type: "select", label: t("reportWhich"), options: messages.map(toOption) };
  askForReport(root, t("reportText"), [choice], ({ seq, reason }, op) =>
    op.messages.reportMessage({ roomId, seq: BigInt(seq), reason }),
  );
}

/**
 * reportItem returns the item that reports a blocked user, who has no visible
 * message. The report is about the user's last message in a room.
 */
export function reportItem(from: Element, user: string, roomId: string): MenuItem | undefined {
  if (!session.mirror.blocked.includes(user)) return undefined;
  const label = t("reportUserItem", { name: nameText(user) });
  return { label, danger: true, run: () => reportUser(from, user, [roomId]) };
}

/** reportUser reports the last message of a user in the first room that has one. */
function reportUser(from: Element, sender: string, roomIds: string[]) {
  askForReport(from, t("reportUserText"), [], async ({ reason }, op) => {
    for (const roomId of roomIds) {
      try {
        return await op.messages.reportMessage({ roomId, sender, reason });
      } catch (err) {
        if (!["NO_SUCH_MESSAGE", "NO_SUCH_ROOM", "NOT_MEMBER"].includes(rejectionOf(err))) throw err;
      }
    }
    throw new Error(t("reportNothing"));
  });
}

/** likelyRooms returns where a user has probably written: the direct room, or a recent room. */
function likelyRooms(user: string): string[] {
  const rooms = session.mirror.rooms.map((r) => r.room);
  const direct = rooms.filter((room) => blockedPartner(room) === user);
  const groups = rooms.filter((room) => !isDirect(room)).slice(0, maxReportRooms);
  return [...direct, ...groups].map((room) => room.id);
}

function askForReport(from: Node, text: string, more: Field[], send: Submit) {
  const root = from.getRootNode();
  const fields = [{ name: "reason", type: "textarea", label: t("reportReason") }, ...more];
  ask(root, { title: t("reportTitle"), text, fields, action: t("reportAction"), danger: true }, async (values, op) => {
    try {
      await send(values, op);
    } catch (err) {
      throw reason(err) === "LIMIT" ? new Error(t("reportLimit")) : err;
    }
    // The next dialog opens after this dialog has closed.
    setTimeout(() => ask(root, { title: t("reportSent") }));
  });
}

/**
 * toggleBlock blocks a user after a question, or ends the block immediately.
 */
function toggleBlock(from: Element, user: string) {
  const root = from.getRootNode();
  if (session.mirror.blocked.includes(user))
    return void showProgress(root, operation().accounts.blockAccount({ user, remove: true }));

  const name = nameText(user);
  const text = t("blockText", { name });
  const question = { title: t("blockTitle", { name }), text, action: t("blockAction"), danger: true };
  ask(root, question, (_, op) => op.accounts.blockAccount({ user }));
}

/** blockItem returns the item that blocks or unblocks another user. */
export function blockItem(from: Element, user: string): MenuItem | undefined {
  if (!user || user === session.user) return undefined;
  const isBlocked = session.mirror.blocked.includes(user);
  const label = t(isBlocked ? "unblockItem" : "blockItem", { name: nameText(user) });
  return { label, danger: !isBlocked, run: () => toggleBlock(from, user) };
}

/** showBlocked lists the blocked users in the panel. */
export function showBlocked(from: Element) {
  openPanel(from, { title: t("blockedTitle"), body: html`<chat-blocked></chat-blocked>` });
}

class Blocked extends ChatElement {
  static styles = [
    listStyles,
    css`
      chat-blocked {
        display: block;
        padding-block: 8px;
      }
    `,
  ];

  protected render() {
    const { blocked } = session.mirror;
    const renderButton = (user: string) =>
      html`<button type="button" class="button" aria-label=${t("reportUserItem", { name: shortName(user) })}
        @click=${() => reportUser(this, user, likelyRooms(user))}>${t("reportItem")}</button>
      <button type="button" class="button" aria-label=${t("unblockItem", { name: shortName(user) })}
        @click=${() => toggleBlock(this, user)}>${t("unblockAction")}</button>`;
    return html`<ul class="users">${repeat(blocked, String, (user) => renderUser(user, "", renderButton(user)))}</ul>
      <div class="list-end" role="status">${blocked.length ? nothing : renderEmpty("block", t("blockedEmpty"))}</div>`;
  }
}
define("chat-blocked", Blocked);
