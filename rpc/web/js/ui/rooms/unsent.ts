import type { MirroredRoom } from "chat-client";
import { html } from "lit";
import { findDraft } from "../composer/drafts.ts";
import { summarizeFiles } from "../media/file.ts";
import { icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { summarize } from "../message/message.ts";
import { isolate } from "../core/person.ts";
import { toMessage } from "../message/rows.ts";

/** previewDraft returns the beginning of the draft of a room, or "". */
export function previewDraft(key: string): string {
  const draft = findDraft(key);
  return draft ? draft.typed.text.trim().slice(0, 300) || summarizeFiles(draft.uploads) : "";
}

/**
 * renderUnsent shows what the user has written and the room lacks, for its entry
 * in the list. It returns undefined if there is no such thing. A draft or a
 * rejected message may stay for days, so it does not hide the news of others.
 */
export function renderUnsent({ room, outgoing, typing }: MirroredRoom, draft: string) {
  const hasNews = room.unread > 0 || typing.length > 0;
  const rejected = !hasNews && outgoing.findLast((o) => o.error);
  if (rejected) return html`<b class="error">${t("previewUnsent")}</b> ${toLine(summarize(toMessage(rejected)))}`;
  if (draft && !hasNews) return html`<b>${t("previewDraft")}</b> ${toLine(draft)}`;

  const pending = outgoing.findLast((o) => !o.error);
  if (!pending) return;
  const text = toLine(summarize(toMessage(pending)));
  return html`${icon("clock")}<span class="spoken">${t("sending")}</span>${t("previewOwn", { text })}`;
}

/** A control character could end the isolation. */
const toLine = (text: string) => isolate(text.replace(/\p{Bidi_Control}/gu, ""));
