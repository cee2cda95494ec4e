import { AccountKind } from "../client.js";
import { ask } from "./dialog.js";
import { button, createPagedList, formatTime, heading, menuButton, row, searchField, tag } from "./elements.js";
import { separator } from "./menu.js";
import { kindLabels } from "./names.js";

const { PERSON, GUEST, BOT } = AccountKind;
const nameField = { name: "name", label: "Name", required: true, maxLength: 64, autocapitalize: "none" };
const passwordField = {
  name: "password",
  type: "password",
  label: "Password",
  autocomplete: "new-password",
  minLength: 8,
};

export function accountsSection(app, { pattern = "" }) {
  const search = Object.assign(
    searchField("Find an account", () => accounts.restart()),
    { value: pattern },
  );
  const accounts = createPagedList({
    read: (page, options) => app.admin.listAccounts({ ...page, pattern: search.value.trim() }, options),
    field: "accounts",
    createRow: (a) => createRow(app, a, accounts.reload),
    emptyText: "No account has such a name.",
  });
  const actions = [
    button("Create bot…", () => createBot(app)),
    button("Create account…", () => createPerson(app), "primary"),
  ];
  return [heading("Accounts", ...actions), search, accounts.element];
}

function createRow(app, managed, reload) {
  const { name, displayName, kind, operator, createTime, loginTime } = managed.account;
  const tags = [name === app.me && "you", operator && "operator", kindLabels[kind]].map((text) => text && tag(text));
  return row(
    name,
    [...tags, managed.disabled && tag("disabled", "bad")],
    [displayName, `created ${formatTime(createTime)}`, loginTime && `logged in ${formatTime(loginTime)}`],
    menuButton(name, accountItems(app, managed, reload)),
  );
}

function accountItems(app, { account: { name: user, kind, operator }, disabled }, reload) {
  const warning = user === app.me ? " This is your own account, so you lose the access to this page." : "";
  const item = (action, text, change, more) => ({
    label: `${action}…`,
    danger: more?.danger,
    run: () =>
      ask({ title: `${action}: ${user}`, text: text + warning, action, ...more }, (values) =>
        app.admin.updateAccount({ user, ...change, ...values }).then(reload),
      ),
  });
  const endText =
    { [BOT]: "All its tokens become invalid.", [GUEST]: "The guest is logged out, and can never log in again." }[
      kind
    ] ?? "All its sessions end.";
  const fields = [{ ...passwordField, label: "New password", required: true, hint: "At least 8 characters." }];
  const danger = true;
  return [
    { label: "Show rooms", run: () => app.open("#rooms", { user }) },
    kind === BOT && !disabled && { label: "Create token…", run: () => createToken(app, user) },
    kind === PERSON && item("Reset password", endText, {}, { fields }),
    operator
      ? item("Remove operator rights", "The account can no longer use this page.", { operator: false })
      : kind !== GUEST &&
        item("Make operator", "Operators manage all accounts, rooms and settings, also yours.", { operator: true }),
    separator,
    item("End sessions", endText, { endSessions: true }, { danger }),
    disabled
      ? item("Enable account", "Its earlier sessions and tokens remain invalid.", { disabled: false })
      : item(
          "Disable account",
          `The account keeps its data, but cannot be used. ${endText}`,
          { disabled: true },
          { danger },
        ),
    { label: "Delete account…", run: () => deleteAccount(app, user, warning, reload), danger },
  ];
}

function createPerson(app) {
  const fields = [
    nameField,
    { ...passwordField, hint: "At least 8 characters. Leave it empty if the host program authenticates its users." },
    { name: "operator", type: "checkbox", label: "Operator: manages all accounts, rooms and settings" },
  ];
  ask({ title: "Create account", fields, action: "Create account" }, (values) => createAccount(app, values));
}

function createBot(app) {
  const text = "A bot is the account of a program. It has tokens instead of a password.";
  ask({ title: "Create bot", text, fields: [nameField], action: "Create bot" }, async ({ name }) =>
    createToken(app, await createAccount(app, { name, kind: BOT })),
  );
}

/** createAccount creates an account, shows it, and returns its name. */
async function createAccount({ admin, open }, request) {
  const { name } = (await admin.createAccount(request)).account.account;
  open("#accounts", { pattern: name });
  return name;
}

function createToken({ admin }, user) {
  const fields = [
    { name: "label", label: "Label", maxLength: 64, hint: "Optional, such as the machine that uses the token." },
  ];
  ask({ title: `Create token: ${user}`, fields, action: "Create token" }, async ({ label }) => {
    const { token } = await admin.createToken({ user, label });
    const text = "Copy the token now, and keep it secret. It does not expire, and it cannot be shown again.";
    const field = {
      name: "token",
      type: "textarea",
      label: "Token",
      value: token,
      readOnly: true,
      onfocus: (e) => e.target.select(),
    };
    // The next dialog opens after this dialog has closed.
    setTimeout(() => ask({ title: `Token of ${user}`, text, fields: [field] }));
  });
}

function deleteAccount({ admin }, user, warning, reload) {
  const text = `Others can take the name after 30 days. The messages remain without the name. This cannot be undone.${warning}`;
  const fields = [
    {
      name: "erase",
      type: "checkbox",
      label: "Also erase all its messages and reactions",
      hint: "This takes some minutes.",
    },
  ];
  ask({ title: `Delete account: ${user}`, text, fields, action: "Delete account", danger: true }, ({ erase }) =>
    admin.deleteAccount({ user, erase }).then(reload),
  );
}
