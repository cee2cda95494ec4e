import { reason } from "/chat/client.js";
import { ask, showError } from "./dialog.js";
import { avatar, h, setText, sync } from "./dom.js";
import { openPanel } from "./panel.js";
import { shortName } from "./person.js";

export function editProfile({ chat, mirror, me }) {
  const account = mirror.profile(me);
  const old = { displayName: account.displayName, ...account.privacy };
  const checkbox = (name, label, hint) => ({ name, label, hint, type: "checkbox", value: !!old[name] });
  const fields = [
    {
      name: "displayName",
      label: "Display name",
      value: old.displayName,
      maxLength: 64,
      readOnly: account.displayNameFromHost,
      hint: account.nameIsId ? "" : `Others also see @${me}.`,
    },
    checkbox("hidePresence", "Hide when I am online", "You then do not see when others are."),
    checkbox("hideReadMarkers", "Hide what I have read", "You then do not see what others have read."),
    checkbox(
      "refuseNewContacts",
      "Refuse new contacts",
      "Only users who have a direct room with you can send to you or invite you.",
    ),
  ];
  ask({ title: "Profile and privacy", fields, action: "Save" }, (values) => chat.accounts.updateAccount(values));
}

/** downloadData saves the data of the user in a file. */
export function downloadData({ chat, mirror, me }) {
  const text =
    "The archive has your profile, your rooms, and your own messages, files and reactions. This can take some time.";
  ask({ title: "Download my data", text, action: "Download" }, async () => {
    const href = URL.createObjectURL(await chat.exportZip());
    h("a", { href, download: `chat-${shortName(mirror, me)}.zip` }).click();
    // The address stays valid for a while, because the browser may ask the user
    // before the download.
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  });
}

/** blockItem returns the menu item that blocks or unblocks another user. */
export function blockItem({ chat, mirror, me }, user) {
  if (!user || user === me) return undefined;
  const name = shortName(mirror, user);
  if (mirror.blocked.includes(user)) return { icon: "block", label: `Unblock ${name}`, run: () => unblock(chat, user) };
  const text = `You no longer see messages of ${name} in any room. ${name} cannot send to you, invite you or see when you are online.`;
  const run = () =>
    ask({ title: `Block ${name}?`, text, action: "Block", danger: true }, () => chat.accounts.blockAccount({ user }));
  return { icon: "block", label: `Block ${name}…`, run, danger: true };
}

const unblock = (chat, user) => chat.accounts.blockAccount({ user, remove: true }).catch(showError);

/**
 * reportMessage asks for a complaint about a message, and sends it to the host
 * program.
 */
export function reportMessage({ chat, mirror }, { roomId, seq, sender }) {
  const text =
    "The operators of this chat receive your name, this message and those around it. The sender is not informed.";
  const fields = [{ name: "complaint", type: "textarea", label: "What is wrong?", maxLength: 300 }];
  if (sender) fields.push({ name: "block", type: "checkbox", label: `Also block ${shortName(mirror, sender)}` });
  ask({ title: "Report message", text, fields, action: "Report", danger: true }, async ({ complaint, block }) => {
    // The block comes first. If it came second and failed, the next attempt
    // would report the message twice.
    if (block) await chat.accounts.blockAccount({ user: sender });
    await chat.messages.reportMessage({ roomId, seq, reason: complaint }).catch((err) => {
      throw reason(err) === "LIMIT" ? new Error("You have sent too many reports today. Try again tomorrow.") : err;
    });
    // The next dialog opens after this dialog has closed.
    setTimeout(() => ask({ title: "Your report is sent" }));
  });
}

/** showBlocked lists the blocked users in the panel. */
export function showBlocked({ chat, mirror }) {
  const list = h("ul", { className: "entries" });
  const empty = h("p", { className: "empty" }, "You block nobody. The menu of a message blocks its sender.");
  const createEntry = (user) =>
    h(
      "li",
      {},
      h("span", { className: "avatar", ariaHidden: "true" }),
      h("span", { className: "name" }),
      h("button", { type: "button", onclick: () => unblock(chat, user) }, "Unblock"),
    );
  const drawEntry = ({ children: [sign, name, button] }, user) => {
    avatar(sign, user, shortName(mirror, user));
    setText(name, shortName(mirror, user));
    button.ariaLabel = `Unblock ${shortName(mirror, user)}`;
  };
  const draw = () => {
    sync(list, mirror.blocked, String, createEntry, drawEntry);
    empty.hidden = mirror.blocked.length > 0;
  };
  openPanel("Blocked users", [empty, list], { whenClosed: mirror.subscribe(draw) });
  draw();
}
