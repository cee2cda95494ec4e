import { isStoredFile, RestrictionKind, timestampDate, type Message } from "chat-client";
import type { ManagedReport } from "chat-client/admin";
import { html } from "lit";
import { t } from "../core/locale.ts";
import { isolate, listNames } from "../core/person.ts";
import { isDirect } from "../core/room.ts";
import { attachmentName, saveFile } from "../media/file.ts";
import { showProgress } from "../widgets/progress.ts";
import { PagedList } from "./loader.ts";
import { Names } from "./names.ts";
import { button, formatTimestamp, heading, selectField, tag, when } from "./parts.ts";
import { resolveReports, subjectOf } from "./resolve.ts";
import { restrictItem } from "./restrict.ts";
import { askToChange, type Section, type View } from "./section.ts";

/** Context is what the parts of the section share. */
interface Context {
  view: View;
  names: Names;
  reload: () => void;
}

export const reportsSection: Section = (view) => {
  let resolved = false;
  const names = new Names(view);
  const cases = new PagedList(view, async (page, o) => {
    const { reports, nextPageToken } = await view.admin.listReports({ ...page, resolved }, o);
    names.load(reports.flatMap(({ report, resolver }) => [report!.message!.sender, report!.reporter, resolver]));
    return [groupByMessage(reports), nextPageToken];
  });
  const filter = (value: string) => {
    resolved = !!value;
    cases.restart();
  };

  return () => [
    heading(
      t("adminReports"),
      button(t("adminRestrictions"), () => view.open("accounts", { restrictions: true })),
    ),
    selectField(
      t("adminReportState"),
      [
        ["", t("adminOpenReports")],
        ["resolved", t("adminResolvedReports")],
      ],
      filter,
    ),
    cases.render((reports) => renderCase({ view, names, reload: cases.reload }, reports), t("adminNoReports")),
  ];
};

function groupByMessage(reports: ManagedReport[]): ManagedReport[][] {
  const subjects = [...new Set(reports.map(subjectOf))];
  return subjects.map((subject) => reports.filter((r) => subjectOf(r) === subject));
}

/** renderCase shows the reports about one version of a message. */
function renderCase(c: Context, reports: ManagedReport[]) {
  const { view, names, reload } = c;
  const [first] = reports;
  const { room, messageDeleted, resolveTime } = first;
  const message = first.report!.message!;
  const place = room && isDirect(room) ? t("adminDirectRoom") : isolate(room?.name || t("adminDeletedRoom"));
  const reporters = [...new Set(reports.map((r) => r.report!.reporter))];

  // A later report also has the messages that have followed.
  const context = [...new Map(reports.flatMap((r) => r.report!.context).map((m) => [m.seq, m])).values()];
  const around = [...context, message].sort((a, b) => Number(a.seq - b.seq));

  // Each report has the versions that its reporter could have read.
  const allVersions = reports.flatMap((r) => r.report!.versions);
  const versions = [...new Map(allVersions.map((m) => [JSON.stringify([timeOf(m), m.text]), m])).values()];
  versions.sort((a, b) => timeOf(a) - timeOf(b));

  const renderReason = ({ report }: ManagedReport) => {
    const label = reports.length > 1 ? names.format(report!.reporter) : t("adminReason");
    return when(report!.reason, html`<div>${labeled(label, report!.reason)}</div>`);
  };
  const resolutions = new Map(reports.map((r) => [describeResolver(names, r), r.resolution]));

  const findSender = button(t("adminFindSender"), () => view.open("accounts", { pattern: message.sender }));
  const findRoom = button(t("adminFindReportRoom"), () => view.open("rooms", { pattern: room!.id }));
  const remove = button(`${t("adminDeleteMessage")}…`, () => deleteMessage(view, message, reload));
  const resolve = button(
    `${t("adminResolve")}…`,
    () => showProgress(view, resolveReports(view, first, reload)),
    "primary",
  );
  const liveRoom = room?.id && !room.deleteTime ? room : undefined;
  const restrict = (label: string, kind: RestrictionKind) => {
    const { run } = restrictItem(view, { user: message.sender, kind, room: liveRoom }, reload);
    return button(`${label}…`, () => showProgress(view, run()));
  };
  const forSender = [
    findSender,
    restrict(t("adminMuteSender"), RestrictionKind.MUTE),
    restrict(t("adminBanSender"), RestrictionKind.BAN),
  ];

  return html`<li class="report" tabindex="-1">
    <div>
      <h3>${t("adminReportTitle", { name: listNames(reporters, (user) => names.format(user)), room: place })}</h3>
      <small>${formatTimestamp(first.createTime)} · ${t("adminMessageID", { id: messageID(message) })}
        ${when(messageDeleted, tag(t(room?.deleteTime ? "adminRoomDeleted" : "messageDeleted")))}</small>
    </div>
    ${reports.map(renderReason)}
    ${renderCopy(c, message, true)}
    ${when(
      versions.length,
      html`<details class="versions" open>
        <summary>${t("adminVersions", { count: versions.length })}</summary>${versions.map((m) => renderCopy(c, m, false))}
      </details>`,
    )}
    ${when(
      context.length,
      html`<details @toggle=${() => names.load(context.map((m) => m.sender))}>
        <summary>${t("adminContext")}</summary>${around.map((m) => renderCopy(c, m, m === message))}
      </details>`,
    )}
    ${when(
      resolveTime,
      [...resolutions].map(([label, note]) => html`<div>${labeled(label, note)}</div>`),
    )}
    <div class="buttons">
      ${when(liveRoom, findRoom)}${when(message.sender, forSender)}
      ${when(!messageDeleted, remove)}${when(!resolveTime, resolve)}
    </div>
  </li>`;
}

const describeResolver = (names: Names, { resolver, resolveTime }: ManagedReport) =>
  t(resolver ? "adminResolvedBy" : "adminResolved", {
    time: formatTimestamp(resolveTime),
    name: names.format(resolver),
  });

/**
 * renderCopy shows a message of a report. It shows addresses as text and not as
 * links, because their servers would learn of the report.
 */
function renderCopy({ view, names }: Context, m: Message, isReported: boolean) {
  const files = m.attachments.filter((a) => isStoredFile(a.uri));
  return html`<blockquote class=${isReported ? "reported" : ""}>
    <p><b>${m.system ? t("system") : names.format(m.sender)}</b> <small>${formatTimestamp(m.createTime)}</small></p>
    ${userText(m.text)}
    ${m.attachments.map((a) => labeled(t("adminAttachment"), [a.name, a.uri, a.data].filter(Boolean).join("\n")))}
    ${when(m.data, labeled(t("adminData"), m.data))}
    ${files.map((a) => button(t("saveFile", { name: attachmentName(a) }), () => saveFile(view, a), "link"))}
  </blockquote>`;
}

const messageID = (m: Message) => `${m.roomId}:${m.seq}`;

const timeOf = (m: Message) => (m.createTime ? timestampDate(m.createTime).getTime() : 0);

const labeled = (label: string, text: string) => html`<small>${label}</small>${userText(text)}`;

/**
 * userText shows the text of a user in a box that the text cannot leave.
 * Characters that change the order of the text become visible.
 */
function userText(text: string) {
  const reveal = (c: string) => `[U+${c.codePointAt(0)!.toString(16).toUpperCase()}]`;
  return when(text, html`<p class="text" dir="auto">${text.replace(/[\u202a-\u202e\u2066-\u2069]/g, reveal)}</p>`);
}

function deleteMessage(view: View, m: Message, reload: () => void) {
  const action = t("adminDeleteMessage");
  const title = t("adminActionOn", { action, name: messageID(m) });
  askToChange(view, { title, text: t("adminDeleteMessageText"), action, danger: true }, (_, admin) =>
    admin.deleteMessages({ roomId: m.roomId, seqs: [m.seq] }).then(reload),
  );
}
