import { reason } from "chat-client";
import type { ManagedReport } from "chat-client/admin";
import { t } from "../core/locale.ts";
import { isolate } from "../core/person.ts";
import { readAll } from "./loader.ts";
import { confirmChange, Refusal, type Plan } from "./plan.ts";
import type { Change, View } from "./section.ts";

/** From this feature level on, a resolved report keeps the copies from a deleted room. */
const evidenceLevel = 4;

/**
 * subjectOf is equal for the reports about one version of a message. An edit
 * must not hide what another user has reported.
 */
export function subjectOf({ report }: ManagedReport): string {
  const m = report!.message!;
  return JSON.stringify([m.roomId, `${m.seq}`, m.sender, m.text, m.data, m.attachments.map((a) => a.uri)]);
}

/** resolveReports resolves a report, and the others about its message on all pages. */
export function resolveReports(view: View, report: ManagedReport, reload: () => void) {
  const fields = [{ name: "resolution", type: "textarea", label: t("adminResolveNote") }];
  const plan = () => planResolution(view, report);
  return confirmChange(view, { title: t("adminResolveTitle"), fields, action: t("adminResolve"), plan, reload });
}

const readReports = (view: View, resolved: boolean) =>
  readAll((page) => view.admin.listReports({ ...page, resolved }).then((r) => [r.reports, r.nextPageToken]));

async function planResolution(view: View, listed: ManagedReport): Promise<Plan> {
  const open: ManagedReport[] = [];
  for await (const report of readReports(view, false)) {
    if (subjectOf(report) === subjectOf(listed) || report.report!.id === listed.report!.id) open.push(report);
  }
  if (!open.length) throw await explainClosed(view, listed);

  const run: Change = async ({ resolution }, admin) => {
    const conflicts: unknown[] = [];
    for (const { report } of open) {
      await admin.resolveReport({ reportId: report!.id, resolution, expected: {} }).catch((err) => {
        if (reason(err) !== "CHANGED_ELSEWHERE") throw err;
        conflicts.push(err);
      });
    }
    // Otherwise the note is stored with at least one report.
    if (conflicts.length === open.length) throw conflicts[0];
  };

  const losesCopies = open[0].room?.deleteTime && (await view.admin.getStatus({})).status!.level < evidenceLevel;
  const text = [
    open.length > 1 && t("adminResolveAll", { count: open.length }),
    losesCopies && t("adminResolveLoss"),
    t("adminResolveText"),
  ];
  return { text, run };
}

async function explainClosed(view: View, listed: ManagedReport) {
  for await (const { report, resolution } of readReports(view, true)) {
    if (report!.id !== listed.report!.id) continue;
    const note = resolution && t("adminResolvedNote", { note: isolate(resolution) });
    return new Refusal(t("adminResolvedElsewhere"), note);
  }
  return new Refusal(t("NO_SUCH_REPORT"));
}
