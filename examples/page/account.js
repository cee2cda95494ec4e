import { AccountKind, Client } from "/chat/client.js";
import { showSaved } from "./collection.js";
import { ask, showError } from "./dialog.js";
import { $, setText } from "./dom.js";
import { explain } from "./errors.js";
import { chooseAvatar } from "./files.js";
import { isGuest } from "./person.js";
import { downloadData, editProfile, showBlocked } from "./privacy.js";
import { continuePush, pushItem, stopPush } from "./push.js";
import { describeDevice, showSessions } from "./sessions.js";

// The session is in sessionStorage, so each tab has its own session, and two
// users can chat in two tabs.
const key = "chat session";
export const remembered = () => JSON.parse(sessionStorage.getItem(key) ?? "{}");

/**
 * endSession forgets the session and loads the page again. The page then shows
 * the form to log in, with the notice.
 */
export function endSession(notice = "") {
  sessionStorage.setItem(key, JSON.stringify({ notice }));
  history.replaceState(null, "", location.pathname + location.search);
  location.reload();
}

/**
 * logIn shows the form for users with a password. After the login, the page is
 * loaded again.
 */
export function logIn(endpoints) {
  $("#login").hidden = false;
  const form = $("#login form");
  setText($(".error", form), remembered().notice ?? "");
  form.elements.name.focus();
  const chat = new Client({ endpoints });
  drawLoginChoices(chat);
  form.onsubmit = async (e) => {
    e.preventDefault();
    const { name, password } = Object.fromEntries(new FormData(form));
    form.inert = true;
    try {
      if (e.submitter.value === "register") await chat.accounts.register({ name, password });
      await startSession(chat, await chat.login(name, password));
    } catch (err) {
      setText($(".error", form), explain(err));
      form.inert = false;
    }
  };
}

/**
 * drawLoginChoices offers the kinds of new accounts that the settings of the
 * cluster allow.
 */
async function drawLoginChoices(chat) {
  // The form also works without the settings.
  const { settings } = await chat.cluster.getSettings({}).catch(() => ({}));
  $("#login [value=register]").hidden = !!settings?.registrationClosed;
  if (settings?.registrationClosed) setText($("#login .intro"), "Log in. Only operators create new accounts.");
  $("#guest").hidden = !settings?.guestsAllowed;
  const text =
    "Guests need no password, and join only rooms that allow guests or invite them. You lose the account when you close this tab.";
  const fields = [{ name: "displayName", label: "Your name", maxLength: 64, hint: "Optional." }];
  $("#guest").onclick = () =>
    ask({ title: "Continue as guest", text, fields, action: "Continue" }, async ({ displayName }) =>
      startSession(chat, await chat.loginAsGuest(displayName)),
    );
}

async function startSession(chat, account) {
  sessionStorage.setItem(key, JSON.stringify({ user: account.name, token: chat.token, kind: account.kind }));
  // The session also works without a label.
  await chat.accounts.updateSession({ label: describeDevice() }).catch(() => {});
  location.reload();
}

/**
 * accountItems returns the items of the user's menu. hasOwnSession is false for
 * a user of the host program, because the host program manages that account.
 */
export function accountItems(app, hasOwnSession) {
  // The kind comes from the storage, because the mirror may still be loading.
  const hasPassword = hasOwnSession && remembered().kind !== AccountKind.GUEST;
  const account = app.mirror.profile(app.me);
  const mayChangeAvatar = account && !account.avatarFromHost;
  return [
    { label: "Saved messages", run: () => showSaved(app) },
    pushItem(app),
    account && { label: "Profile and privacy…", run: () => editProfile(app) },
    mayChangeAvatar && { label: "Change picture…", run: chooseAvatar },
    mayChangeAvatar && account.avatarUri && { label: "Remove picture", run: () => removeAvatar(app) },
    { label: "Blocked users", run: () => showBlocked(app) },
    { label: "Download my data…", run: () => downloadData(app) },
    account?.operator && {
      label: "Administration",
      run: () => location.assign(`admin/${location.search}`),
    },
    hasPassword && { label: "Sessions", run: () => showSessions(app) },
    hasPassword && { label: "Change password…", run: () => changePassword(app) },
    hasOwnSession && { label: "Delete account…", run: () => deleteAccount(app), danger: true },
    hasPassword && { label: "Log out", run: () => stopPush(app).then(() => logOut(app)) },
    hasOwnSession && !hasPassword && { label: "Log out…", run: () => confirmGuestLogout(app) },
  ];
}

const removeAvatar = ({ chat }) => chat.accounts.updateAccount({ avatarUri: "" }).catch(showError);

const newPassword = {
  name: "password",
  type: "password",
  label: "New password",
  autocomplete: "new-password",
  minLength: 8,
  required: true,
  hint: "At least 8 characters. Several unrelated words are a good choice.",
};

function changePassword(app) {
  const fields = [
    { name: "old", type: "password", label: "Current password", autocomplete: "current-password", required: true },
    newPassword,
  ];
  const text = "All your other sessions end.";
  ask({ title: "Change password", text, fields, action: "Change password" }, async ({ old, password }) => {
    await app.chat.accounts.changePassword({ oldPassword: old, newPassword: password });
    sessionStorage.setItem(key, JSON.stringify({ ...remembered(), token: app.chat.token }));
    continuePush(app);
  });
}

function deleteAccount({ chat, mirror }) {
  const fields = [
    { name: "password", type: "password", label: "Password", autocomplete: "current-password", required: true },
    { name: "erase", type: "checkbox", label: "Also erase all my messages and reactions" },
  ];
  if (isGuest(mirror)) fields.shift(); // a guest has no password
  const text = "Others can take your name after 30 days. Your messages remain without your name. This cannot be undone.";
  ask({ title: "Delete account", text, fields, action: "Delete account", danger: true }, async (values) => {
    await chat.accounts.deleteAccount(values);
    mirror.close();
    endSession("Your account is deleted.");
  });
}

function confirmGuestLogout(app) {
  const text = "A guest cannot log in again. You lose this account and its conversations. Your messages remain.";
  ask({ title: "Log out?", text, action: "Log out", danger: true }, () => stopPush(app).then(() => logOut(app)));
}

async function logOut({ chat, mirror }) {
  mirror.close();
  // If the call fails, the session expires by itself.
  await chat.logout().catch(() => {});
  endSession();
}
