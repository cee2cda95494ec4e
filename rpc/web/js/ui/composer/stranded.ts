import { isEdit, reason, type OutgoingMessage, type PendingEdit } from "chat-client";
import { ask } from "../widgets/dialog.ts";
import { inRoomOf } from "../widgets/pending.ts";
import type { Composer } from "./composer.ts";
import { draftOf, watchSession } from "./drafts.ts";
import type { PublicElement } from "../core/element.ts";
import { attachmentName } from "../media/file.ts";
import { explain, explainUnsent } from "../core/errors.ts";
import { t } from "../core/locale.ts";
import { labelOf } from "../core/room.ts";
import { session } from "../core/session.ts";

/** The texts that the user has seen in the dialog during this visit. */
const seen = new WeakSet<OutgoingMessage | PendingEdit>();

/** A page has one such dialog, however many elements it has. */
let dialog: HTMLDialogElement | undefined;

/**
 * A rejected message appears in its conversation, and a rejected edit returns to the
 * field there. But that conversation may be gone or closed. showStranded shows such
 * texts in a dialog, from which the user can copy them.
 */
export function showStranded(element: PublicElement) {
  if (!element.hasUser || dialog?.isConnected) return;
  watchSession(); // After a move or a restore, drafts can become such messages.

  const { mirror } = session;
  for (const key of mirror.outgoing.keys()) labelOf(key); // the user may lose the room before the message fails

  const failedEdits = mirror.changes.filter(isEdit).filter(({ error }) => error);
  const stranded = mirror.listStranded();
  // A dialog in a hidden element would block the page, and could not be closed.
  if ((!stranded.length && !failedEdits.length) || !element.checkVisibility()) return;

  const edits = failedEdits.filter((edit) => !returnToField(element, edit) && !seen.has(edit));
  const messages = stranded.filter((m) => !seen.has(m));
  if (!edits.length && !messages.length) return;

  const fields = [...messages.map(describeMessage), ...edits.map(describeEdit)];
  const question = {
    title: t("failed"),
    fields: fields.map((field) => ({ ...field, type: "textarea", readOnly: true })),
    action: t("discard"),
    danger: true,
  };
  dialog = ask(element.renderRoot, question, () => {
    for (const m of messages) mirror.discard(m);
    for (const edit of edits) mirror.dismiss(edit);
  });
  dialog.addEventListener("close", () => [...messages, ...edits].forEach((shown) => seen.add(shown)));
}

/** returnToField reports whether a composer has taken over a rejected edit. */
function returnToField(element: PublicElement, edit: PendingEdit): boolean {
  const { roomId, seq } = edit.change;
  const r = session.mirror.get(roomId);
  const composer = [...element.renderRoot.querySelectorAll<Composer>("chat-composer")].find((c) => c.key === r?.key);

  // After a restore or a move, the number may name another message.
  const isShown = r?.messages.some((m) => m.seq === seq) && reason(edit.error) !== "OTHER_CLUSTER";
  if (!composer || !isShown) return false;

  // The next keys of a user who is typing must not end up in the edit.
  const draft = draftOf(composer.key);
  if (draft.edit || draft.typed.text) return false;

  composer.takeBackEdit(edit);
  return true;
}

const roomOf = ({ target }: OutgoingMessage["request"]) =>
  target?.to.case === "threadRoot" ? target.to.value.roomId : (target?.to.value ?? "");

const explainFailedEdit = (error: unknown) =>
  reason(error) === "UNKNOWN_OUTCOME" ? t("mayNotBeSaved") : `${t("failedEdit")} ${explain(error)}`;

const describeMessage = ({ request, files, error }: OutgoingMessage) => ({
  name: request.operationId,
  label: inRoomOf(roomOf(request), error, explainUnsent(error)),
  value: [request.text, ...[...request.attachments, ...files].map(attachmentName)].join("\n").trim(),
});

const describeEdit = ({ id, change, error }: PendingEdit) => ({
  name: id,
  label: inRoomOf(change.roomId, error, explainFailedEdit(error)),
  value: change.text,
});
