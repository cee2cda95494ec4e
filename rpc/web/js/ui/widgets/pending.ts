import { errorMetadata, isEdit, reason, type PendingChange } from "chat-client";
import { html } from "lit";
import type { PublicElement } from "../core/element.ts";
import { explain } from "../core/errors.ts";
import { t, type Strings } from "../core/locale.ts";
import { inRoom, labelOf } from "../core/room.ts";
import { session } from "../core/session.ts";
import { ask } from "./dialog.ts";
import { showProgress } from "./progress.ts";

/** The results of the changes whose wait an element shows. */
const followed = new WeakSet<Promise<boolean>>();

/** A page has one dialog with failures, however many elements it has. */
let dialog: HTMLDialogElement | undefined;

/**
 * showPending shows the state of the user's changes, including those of earlier
 * visits and other tabs: a note while they wait, and a dialog if they have failed.
 */
export function showPending(element: PublicElement) {
  if (!element.hasUser) return;
  const { mirror } = session;
  // A dialog in a hidden element would block the page, and could not be closed.
  if (!mirror.changes.length || !element.checkVisibility()) return;

  for (const { change, error, result } of mirror.changes) {
    labelOf(change.roomId); // the user may lose the room before the change fails
    if (error || followed.has(result)) continue;
    followed.add(result);
    void showProgress(element.renderRoot, result);
  }

  const failed = mirror.changes.filter((c) => c.error && !isEdit(c)); // see showStranded
  if (!failed.length || dialog?.isConnected) return;

  const lines = failed.map((c) => inRoomOf(c.change.roomId, c.error, describeFailure(c)));
  const text = [...new Set(lines)].map((line) => html`<p>${line}</p>`);
  dialog = ask(element.renderRoot, { title: t("failed"), text });
  dialog.addEventListener("close", () => failed.forEach((c) => mirror.dismiss(c)));
}

const failures: Record<PendingChange["change"]["kind"], keyof Strings> = {
  react: "failedReaction",
  pin: "failedPin",
  save: "failedChange",
  stop: "failedChange",
  edit: "failedEdit",
  settings: "failedSettings",
  delete: "failedDeletion",
  hide: "failedDeletion",
  withdraw: "failedWithdrawal",
};

function describeFailure({ change, error }: PendingChange): string {
  if (change.kind === "withdraw" && change.of) {
    return reason(error) === "TOO_LATE" ? t("tooLateToCancel") : `${t("failedCancel")} ${explain(error)}`;
  }
  if (reason(error) === "UNKNOWN_OUTCOME" && change.kind !== "withdraw") return t("mayNotBeSaved");
  return `${t(failures[change.kind] ?? "failedChange")} ${explain(error)}`;
}

/** inRoomOf is inRoom for a failure. After a move, its key names another room. */
export const inRoomOf = (key: string, error: unknown, text: string) =>
  errorMetadata(error).moved ? text : inRoom(key, text);
