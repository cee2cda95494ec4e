import type { OutgoingMessage } from "chat-client";
import { ask } from "../widgets/dialog.ts";
import { watchSession } from "./drafts.ts";
import type { PublicElement } from "../core/element.ts";
import { attachmentName } from "../media/file.ts";
import { explainUnsent } from "../core/errors.ts";
import { t } from "../core/locale.ts";
import { session } from "../core/session.ts";

/** The messages that the user has seen in the dialog during this visit. */
const seen = new WeakSet<OutgoingMessage>();

/** A page has one such dialog, however many elements it has. */
let dialog: HTMLDialogElement | undefined;

/**
 * A rejected message appears in its conversation, but that may be gone.
 * showStranded shows such messages in a dialog, from which the user can copy
 * them.
 */
export function showStranded(element: PublicElement) {
  if (!element.hasUser || dialog?.isConnected) return;
  watchSession(); // After a move or a restore, drafts can become such messages.

  const { mirror } = session;
  const messages = mirror.listStranded().filter((m) => !seen.has(m));
  // A dialog in a hidden element would block the page, and could not be closed.
  if (!messages.length || !element.checkVisibility()) return;

  const fields = messages.map(({ request, files, error }) => ({
    name: request.operationId,
    label: explainUnsent(error),
    type: "textarea",
    value: [request.text, ...[...request.attachments, ...files].map(attachmentName)].join("\n").trim(),
    readOnly: true,
  }));
  const question = { title: t("failed"), fields, action: t("discard"), danger: true };
  dialog = ask(element.renderRoot, question, () => messages.forEach((m) => mirror.discard(m)));
  dialog.addEventListener("close", () => messages.forEach((m) => seen.add(m)));
}
