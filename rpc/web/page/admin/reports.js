import { isStoredFile } from "../client.js";
import { ask, showError } from "./dialog.js";
import { h } from "./dom.js";
import { button, buttons, createPagedList, formatTime, heading, selectField, tag } from "./elements.js";
import { attachmentName, bothNames, isDirect } from "./names.js";

const deletionText = "The message is deleted for everybody. Copies in reports remain. This cannot be undone.";
const filters = [
  ["", "Open reports"],
  ["resolved", "Resolved reports"],
];

/** The accounts of the reporters and of the reported users, by name. */
const accounts = new Map();

export function reportsSection(app) {
  const filter = selectField("State", filters, () => reports.restart());
  const reports = createPagedList({
    read: (page, options) => readReports(app, { ...page, resolved: !!filter.value }, options),
    field: "reports",
    createRow: (r) => createReport(app, r, reports.reload),
    emptyText: "There are no such reports. Users report messages in the chat, and each report remains for 30 days.",
  });
  return [heading("Reports"), filter, reports.element];
}

async function readReports({ admin, chat }, request, options) {
  const page = await admin.listReports(request, options);
  const names = [...new Set(page.reports.flatMap(({ report }) => [report.reporter, report.message.sender]))].filter(
    Boolean,
  );
  // If the call fails, the page shows only the names.
  const found = names.length ? await chat.accounts.batchGetAccounts({ names }, options).catch(() => null) : null;
  for (const account of found?.accounts ?? []) accounts.set(account.name, account);
  return page;
}

function createReport(app, { report, room, createTime, messageDeleted, resolveTime, resolver, resolution }, reload) {
  const { message, context } = report;
  const place = isDirect(room) ? "a direct room" : h("bdi", {}, room.name || "a deleted room");
  const around = [...context, message]
    .sort((a, b) => Number(a.seq - b.seq))
    .map((m) => createCopy(app, m, m === message));
  const parts = [
    h("h2", {}, userName(report.reporter), " has reported a message in ", place),
    h(
      "small",
      {},
      `${formatTime(createTime)} · message ${messageId(message)} `,
      messageDeleted ? tag("message deleted") : "",
    ),
    report.reason && h("div", { className: "reason" }, h("small", {}, "Reason"), userText(report.reason)),
    createCopy(app, message, true),
    context.length && h("details", {}, h("summary", {}, "Messages around it"), ...around),
    resolveTime &&
      h(
        "div",
        {},
        h("small", {}, `Resolved ${formatTime(resolveTime)}${resolver && ` by ${resolver}`}`),
        userText(resolution),
      ),
    buttons(
      message.sender && button("Find sender", () => app.open("#accounts", { pattern: message.sender })),
      !messageDeleted && button("Delete message…", () => deleteMessage(app, message, reload)),
      !resolveTime && button("Resolve…", () => resolveReport(app, report, reload), "primary"),
    ),
  ];
  return h("li", { className: "report" }, ...parts.filter(Boolean));
}

/**
 * createCopy shows a message of a report. It shows addresses as text and not as
 * links, because their servers would learn of the report.
 */
function createCopy({ chat }, m, isReported) {
  const other = [...m.attachments.map((a) => ["Attachment", `${a.name}\n${a.uri}`.trim()]), ["Data", m.data]].filter(
    ([, text]) => text,
  );
  return h(
    "blockquote",
    { className: isReported ? "reported" : "" },
    h("p", {}, m.system ? "system" : userName(m.sender), h("small", {}, ` ${formatTime(m.createTime)}`)),
    userText(m.text),
    ...other.flatMap(([label, text]) => [h("small", {}, label), userText(text)]),
    ...m.attachments
      .filter((a) => isStoredFile(a.uri))
      .map((a) => button(`Save ${attachmentName(a)}`, () => chat.files.save(a.uri).catch(showError))),
  );
}

const messageId = (m) => `${m.roomId}:${m.seq}`;
const userName = (name) => h("bdi", {}, bothNames(name, accounts.get(name)) || "deleted account");

/**
 * userText shows the text of a user in a box that the text cannot leave.
 * Characters that change the order of the text become visible.
 */
function userText(text) {
  const visible = text.replace(
    /[\u202a-\u202e\u2066-\u2069]/g,
    (c) => `[U+${c.codePointAt(0).toString(16).toUpperCase()}]`,
  );
  return h("p", { className: "text", dir: "auto" }, visible);
}

function resolveReport({ admin }, report, reload) {
  const text =
    "The message and its sender do not change, but the report loses its copies if the sender is erased. " +
    "A resolved report cannot be opened again.";
  const fields = [{ name: "resolution", type: "textarea", label: "Note for other operators", maxLength: 300 }];
  ask({ title: "Resolve report", text, fields, action: "Resolve" }, ({ resolution }) =>
    admin.resolveReport({ reportId: report.id, resolution }).then(reload),
  );
}

function deleteMessage({ admin }, m, reload) {
  ask({ title: `Delete message ${messageId(m)}?`, text: deletionText, action: "Delete message", danger: true }, () =>
    admin.deleteMessages({ roomId: m.roomId, seqs: [m.seq] }).then(reload),
  );
}

export function deleteMessageById({ admin }) {
  const fields = [
    { name: "id", label: "ID", required: true, hint: "In the chat, the menu of a message has “Copy ID”." },
  ];
  ask(
    { title: "Delete message by ID", text: deletionText, fields, action: "Delete message", danger: true },
    async ({ id }) => {
      const [, roomId, seq] = /^(\w+):(\d+)$/.exec(id) ?? [];
      if (!seq) throw new Error("The ID of a message has the form r12:34.");
      await admin.deleteMessages({ roomId, seqs: [BigInt(seq)] });
      // The next dialog opens after this dialog has closed.
      setTimeout(() => ask({ title: `The message ${id} is deleted` }));
    },
  );
}
