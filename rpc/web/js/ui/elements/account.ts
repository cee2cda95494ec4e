import { AccountKind, Client, isEdit, reason, rejectionOf } from "chat-client";
import type { ChatApp } from "./chatapp.ts";
import { listUnsent } from "../composer/drafts.ts";
import { showSaved } from "../rooms/collection.ts";
import { ask, type Field } from "../widgets/dialog.ts";
import { t } from "../core/locale.ts";
import { offers } from "../message/actions.ts";
import { openMenu, separator } from "../widgets/menu.ts";
import { deviceItem } from "../account/notificationmenu.ts";
import { downloadData, editProfile, showBlocked } from "../account/privacy.ts";
import { showProgress } from "../widgets/progress.ts";
import { session, sleep } from "../core/session.ts";
import { showSessions } from "../account/sessions.ts";

/** The milliseconds for which a logout waits for ChatApp.beforeLogout. */
const hookTimeout = 3000;

/**
 * openAccountMenu shows the menu of the user. The application manages the login
 * and the account of its own users, so their menu has fewer items.
 */
export function openAccountMenu(from: HTMLElement, app: ChatApp) {
  const { hasOwnLogin } = session;
  const hasPassword = hasOwnLogin && !mayBeGuest();
  openMenu(from, [
    offers(from, "save") && { label: t("menuSaved"), run: () => showSaved(from) },
    { label: t("menuProfile"), run: () => editProfile(from) },
    { label: t("menuBlocked"), run: () => showBlocked(from) },
    { label: t("menuDownload"), run: () => downloadData(from) },
    deviceItem(),
    ...(app.menuItems?.() ?? []),
    hasOwnLogin && separator,
    hasPassword && { label: t("sessions"), run: () => showSessions(from) },
    hasPassword && { label: t("changePasswordItem"), run: () => changePassword(from) },
    hasOwnLogin && { label: t("deleteAccountItem"), run: () => deleteAccount(from, app, hasPassword), danger: true },
    hasOwnLogin && { label: t(needsWarning() ? "logOutItem" : "logOut"), run: () => confirmLogout(from, app) },
  ]);
}

const passwordField = (name: string, label: string, autocomplete = "current-password"): Field => ({
  name,
  label,
  autocomplete,
  type: "password",
  required: true,
});

function changePassword(from: Element) {
  const fields = [
    passwordField("oldPassword", t("currentPassword")),
    { ...passwordField("newPassword", t("newPassword"), "new-password"), hint: t("passwordHint") },
  ];
  const question = { title: t("changePassword"), text: t("changePasswordAbout"), fields, action: t("changePassword") };
  const root = from.getRootNode();
  ask(root, question, async (values, op) => {
    await session.replaceToken(() => op.accounts.changePassword(values));
    void showProgress(root, Promise.resolve(), t("passwordChanged"));
  });
}

function deleteAccount(from: Element, app: ChatApp, hasPassword: boolean) {
  const fields = [
    ...(hasPassword ? [passwordField("password", t("password"))] : []),
    { name: "erase", type: "checkbox", label: t("eraseMessages") },
  ];

  const title = t("deleteAccount");
  const text = `${t("deleteAccountRooms")} ${t("deleteAccountAbout")}`;
  ask(from, { title, text, fields, action: title, danger: true }, async (values, op) => {
    const { user } = session;
    const response = await op.accounts.deleteAccount(values).catch(async (err) => {
      const hasEnded = reason(err) === "UNKNOWN_OUTCOME" && rejectionOf(err) === "UNAUTHENTICATED";
      if (!hasEnded || (hasPassword && (await mayExist(user, values.password)))) throw err;
    });
    if (session.user === user) void session.logOut();
    await app.drawLogin();
    ask(app.renderRoot, response ? { title: t("accountDeleted") } : { title, text: t("accountDeletedMaybe") });
  });
}

/**
 * A session also ends for other reasons than the deletion of its account. So
 * after a lost response, mayExist tries to log in. A failure is not a proof,
 * because the password may be mistyped, or changed on another device.
 */
async function mayExist(user: string, password: string): Promise<boolean> {
  const client = new Client(session.configuration);
  try {
    await client.login(user, password);
  } catch (err) {
    return reason(err) !== "BAD_CREDENTIALS";
  }
  await client.logout().catch(() => {});
  return true;
}

/** The kind of the account is unknown while the cluster cannot be reached. */
const mayBeGuest = () => {
  const account = session.mirror.profile(session.user);
  return account ? account.kind === AccountKind.GUEST : session.user.startsWith("guest-");
};

const hasUnsent = () => listUnsent().size > 0 || session.mirror.changes.some((c) => !c.error || isEdit(c));

const needsWarning = () => mayBeGuest() || hasUnsent();

function confirmLogout(from: Element, app: ChatApp) {
  if (!needsWarning()) return logOut(app);
  const text = t(mayBeGuest() ? "guestLogoutAbout" : "unsentLogoutAbout");
  ask(from, { title: t("logOutQuestion"), text, action: t("logOut"), danger: true }, () => logOut(app));
}

async function logOut(app: ChatApp) {
  const hook = (async () => app.beforeLogout?.())().catch(console.error);
  await Promise.race([hook, sleep(hookTimeout)]);
  await session.logOut();
}

declare module "../core/extras.ts" {
  interface Extras {
    openAccountMenu: typeof openAccountMenu;
  }
}
