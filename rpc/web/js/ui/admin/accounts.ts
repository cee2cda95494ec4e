import { AccountKind, reason, RestrictionKind } from "chat-client";
import type { AdminClient, ManagedAccount } from "chat-client/admin";
import { html } from "lit";
import { toPattern } from "../core/directory.ts";
import { formatSize, t, type Strings } from "../core/locale.ts";
import { isolate } from "../core/person.ts";
import { session } from "../core/session.ts";
import { ask, type Field, type Question } from "../widgets/dialog.ts";
import { separator, type MenuItems } from "../widgets/menu.ts";
import { checkLimit, limitFields, readLimit, size, type Limit } from "./limits.ts";
import { PagedList } from "./loader.ts";
import { findRoom, formatSample, roomName } from "./names.ts";
import { button, formatTimestamp, heading, menuButton, row, searchField, selectField, tag, when } from "./parts.ts";
import { plannedItem, Refusal, type Plan } from "./plan.ts";
import { describeEnd, describeLogout, liftItem, restrictItem, warnOfOwnAccount } from "./restrict.ts";
import { afterDialog, askToChange, changeItem, type Change, type Section, type View } from "./section.ts";

const { PERSON, GUEST, BOT } = AccountKind;
const { MUTE, BAN } = RestrictionKind;
const nameField = (): Field => ({ name: "name", label: t("loginName"), required: true });
const passwordField = { name: "password", type: "password", autocomplete: "new-password" };

export const accountsSection: Section = (view, { pattern: initial = "" }) => {
  let pattern = initial;
  let isBySize = false;
  const accounts = new PagedList<ManagedAccount>(view, ({ pageSize, pageToken }, o) =>
    isBySize && !pattern
      ? view.admin.listLargestAccounts({ pageSize }, o).then((r) => [r.accounts, ""])
      : view.admin.listAccounts({ pageSize, pageToken, pattern }, o).then((r) => [r.accounts, r.nextPageToken]),
  );
  const sort = (value: string) => {
    isBySize = !!value;
    accounts.restart();
  };
  const orders: [string, string][] = [
    ["", t("adminOrderByName")],
    ["size", t("adminLargestAccounts")],
  ];
  const find = (text: string) => {
    pattern = text;
    accounts.restart();
  };

  return () => [
    heading(
      t("adminAccounts"),
      button(t("adminRestrictions"), () => view.open("accounts", { restrictions: true })),
      button(`${t("adminRelease")}…`, () => releaseName(view)),
      button(`${t("adminCreateBot")}…`, () => createBot(view)),
      button(`${t("createAccount")}…`, () => createPerson(view), "primary"),
    ),
    searchField(t("adminFindAccount"), initial, find),
    html`<div ?hidden=${!!pattern}>${selectField(t("adminOrder"), orders, sort)}</div>`,
    accounts.render((a) => renderAccount(view, a, accounts.reload), t("adminNoAccounts")),
  ];
};

function renderAccount(view: View, managed: ManagedAccount, reload: () => void) {
  const { name, displayName, kind, operator, createTime, loginTime, restriction } = managed.account!;
  const tags = [
    when(name === session.user, tag(t("adminYou"))),
    when(operator, tag(t("adminOperator"))),
    when(kind === GUEST, tag(t("guest"))),
    when(kind === BOT, tag(t("bot"))),
    when(managed.disabled, tag(t("adminDisabled"), "bad")),
    when(restriction?.kind === MUTE, tag(t("adminMuted"), "warn")),
  ];
  const details = [
    displayName,
    restriction && describeEnd(restriction),
    t("adminCreated", { time: formatTimestamp(createTime) }),
    loginTime && t("adminLoggedIn", { time: formatTimestamp(loginTime) }),
    t("adminDataUsage", { size: formatUsage(managed.storedBytes, managed.quotaBytes) }),
    t("adminFileUsage", { size: formatUsage(managed.fileBytes, managed.fileQuotaBytes) }),
  ];

  const items = () => accountItems(view, managed, reload);
  return row(name, tags, details, menuButton(name, items));
}

/** formatUsage also names the quota if the account has its own. */
function formatUsage(bytes: bigint, quota?: bigint): string {
  const used = formatSize(bytes);
  return quota ? t("adminUsedOf", { used, quota: size.format(Number(quota)) }) : used;
}

function accountItems(view: View, managed: ManagedAccount, reload: () => void): MenuItems {
  const { account, disabled } = managed;
  const { name: user, kind, operator, restriction } = account!;
  const warn = (text: string) => [text, warnOfOwnAccount(user)].filter(Boolean).join(" ");
  const update = (key: keyof Strings, text: string, change: object, more?: Partial<Question>) =>
    changeItem(view, user, { ...more, action: t(key), text: warn(text) }, (values, admin) =>
      admin.updateAccount({ user, ...change, ...values }).then(reload),
    );

  const ends = describeLogout(kind);
  const password = { ...passwordField, label: t("newPassword"), required: true, hint: t("passwordHint") };
  const erase = { name: "erase", type: "checkbox", label: t("adminErase"), hint: t("adminEraseHint") };
  const danger = true;

  return [
    { label: t("adminShowRooms"), run: () => view.open("rooms", { user }) },
    { label: t("adminShowRestrictions"), run: () => view.open("accounts", { restrictions: true, user }) },
    kind === BOT && !disabled && { label: `${t("adminCreateToken")}…`, run: () => createToken(view, user) },
    quotaItem(view, managed, "quotaBytes", reload),
    quotaItem(view, managed, "fileQuotaBytes", reload),
    kind === PERSON && update("adminResetPassword", ends, {}, { fields: [password] }),
    operator
      ? update("adminRemoveOperator", t("adminRemoveOperatorText"), { operator: false })
      : kind !== GUEST && update("adminMakeOperator", t("adminMakeOperatorText"), { operator: true }),
    separator,
    update("adminEndSessions", ends, { endSessions: true }, { danger }),
    restriction?.kind === MUTE && liftItem(view, restriction, reload),
    restrictItem(view, { user, kind: MUTE }, reload),
    disabled
      ? liftItem(view, { ...restriction, user, kind: BAN, roomId: "" }, reload)
      : restrictItem(view, { user, kind: BAN }, reload),
    plannedItem(view, user, {
      action: t("deleteAccount"),
      fields: [erase],
      danger,
      dependsOn: ["erase"],
      plan: ({ erase }) => planDeletion(view, user, !!erase),
      reload,
    }),
  ];
}

async function planDeletion(view: View, user: string, erase: boolean): Promise<Plan> {
  const request = { pattern: user, pageSize: 1, previewDeletion: true };
  const { accounts, deletionPreview: preview } = await view.admin.listAccounts(request);
  const canErase = erase && preview?.erasable;
  if (accounts[0]?.account?.name !== user && !canErase) throw new Refusal(t("adminAccountIsGone"));

  const heldId = erase ? preview?.erasureHeldRoomId : preview?.heldRoomId;
  if (heldId) {
    const held = await findRoom(view, heldId);
    throw new Refusal(t("adminHeldAccount", { room: isolate(held ? roomName(held) : heldId) }));
  }

  const { ownedRooms: owned, abandonedRooms: abandoned, deletedDirectRooms: count } = preview ?? {};
  return {
    text: [
      t("adminDeleteAccountText"),
      warnOfOwnAccount(user),
      !preview && t("adminDeleteAccountRooms"),
      !!owned?.count && t("adminOwnedRooms", { rooms: formatSample(owned) }),
      !!abandoned?.count && t("adminLastMemberOf", { rooms: formatSample(abandoned) }),
      !!count && t("adminLastDirect", { count }),
    ],
    isUnchecked: true,
    run: (_, admin) => admin.deleteAccount({ user, erase }),
  };
}

const defaultQuota = -1; // as in UpdateAccountRequest
const ownQuota: Limit = { ...size, special: [[defaultQuota, "adminDefaultQuota"], ...size.special] };

function quotaItem(view: View, managed: ManagedAccount, field: "quotaBytes" | "fileQuotaBytes", reload: () => void) {
  const user = managed.account!.name;
  const isData = field === "quotaBytes";
  const action = t(isData ? "adminChangeQuota" : "adminChangeFileQuota");
  const question = {
    title: t("adminActionOn", { action, name: user }),
    fields: limitFields(ownQuota, Number(managed[field] ?? defaultQuota)),
    action: t("save"),
  };
  const save: Change = (values, admin) =>
    admin.updateAccount({ user, [field]: BigInt(readLimit(values)) }).then(reload);
  return { label: `${action}…`, run: () => checkLimit(askToChange(view, question, save), ownQuota) };
}

function releaseName(view: View) {
  const title = t("adminRelease");
  const fields = [{ name: "name", label: t("adminReleaseName"), required: true }];
  askToChange(view, { title, text: t("adminReleaseText"), fields, action: title }, async (values, admin) => {
    const name = toPattern(values.name);
    await admin.releaseName({ name }).catch((err) => {
      throw reason(err) === "NO_SUCH_USER" ? new Error(t("adminReleaseNothing")) : err;
    });
    afterDialog(view, () => ask(view, { title: t("adminReleased", { name }) }));
  });
}

function createPerson(view: View) {
  const fields = [
    nameField(),
    { ...passwordField, label: t("password"), hint: t("adminPasswordHint") },
    { name: "operator", type: "checkbox", label: t("adminMakeOperator"), hint: t("adminMakeOperatorText") },
  ];
  const title = t("createAccount");
  askToChange(view, { title, fields, action: title }, (values, admin) => createAccount(view, admin, values));
}

function createBot(view: View) {
  const title = t("adminCreateBot");
  askToChange(
    view,
    { title, text: t("adminBotText"), fields: [nameField()], action: title },
    async ({ name }, admin) => {
      const user = await createAccount(view, admin, { name, kind: BOT });
      afterDialog(view, () => createToken(view, user));
    },
  );
}

/** createAccount creates an account, shows it, and returns its name. */
async function createAccount(view: View, admin: AdminClient, request: object): Promise<string> {
  const { name } = (await admin.createAccount(request)).account!.account!;
  view.open("accounts", { pattern: name });
  return name;
}

function createToken(view: View, user: string) {
  const action = t("adminCreateToken");
  const fields = [{ name: "label", label: t("adminTokenLabel"), hint: t("adminTokenLabelHint") }];
  askToChange(view, { title: t("adminActionOn", { action, name: user }), fields, action }, async ({ label }, admin) => {
    const { token } = await admin.createToken({ user, label });
    afterDialog(view, () => showToken(view, user, token));
  });
}

function showToken(view: View, name: string, value: string) {
  const fields = [{ name: "token", type: "textarea", label: t("adminToken"), value, readOnly: true }];
  const dialog = ask(view, { title: t("adminTokenOf", { name }), text: t("adminTokenText"), fields });
  const field = dialog.querySelector("textarea")!;
  field.onfocus = () => field.select();
  field.select();
}
