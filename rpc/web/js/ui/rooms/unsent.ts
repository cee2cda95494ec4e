import type { MirroredRoom } from "chat-client";
import { html } from "lit";
import { findDraft } from "../composer/drafts.ts";
import { summarizeFiles } from "../media/file.ts";
import { icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { summarize } from "../message/message.ts";
import { isolateText } from "../core/person.ts";
import { session } from "../core/session.ts";
import { listWaitingEdits, toMessage } from "../message/rows.ts";

/** previewDraft returns the beginning of the draft of a room, or "". */
export function previewDraft(key: string): string {
  const draft = findDraft(key);
  if (!draft?.hasContent) return "";
  return draft.text.slice(0, 300) || summarizeFiles(draft.uploads) || t("voiceMessage");
}

/** previewEdit returns the beginning of the newest edit that waits in a room, or "". */
export const previewEdit = ({ room }: MirroredRoom) =>
  listWaitingEdits(room.id).at(-1)?.change.text.slice(0, 300) ?? "";

/**
 * toUnsentThread returns an entry for a thread that has a draft or an unsent reply,
 * although the user does not follow it. The mirror may lack such a thread. The
 * entry has the time of its room, so it is sorted beside that room.
 */
export function toUnsentThread(key: string, parent: MirroredRoom): MirroredRoom {
  const { mirror } = session;
  const seq = BigInt(key.split("/")[1]);
  const threadRoot = { $typeName: "raftchat.v1.MessageId", roomId: parent.key, seq } as const;
  return {
    ...parent,
    key,
    room: { ...parent.room, id: "", threadRoot, unread: 0n, unreadMentions: 0n, notificationSettings: undefined },
    root: mirror.get(key)?.root ?? parent.messages.find((m) => m.seq === seq),
    outgoing: mirror.outgoing.get(key) ?? [],
    typing: [],
  };
}

/**
 * renderUnsent shows what the user has written and the room lacks, for its entry
 * in the list. It returns undefined if there is no such thing. A draft or a
 * rejected message may stay for days, so it does not hide the news of others.
 */
export function renderUnsent({ room, outgoing, typing }: MirroredRoom, draft: string, edit: string) {
  const hasNews = room.unread > 0 || typing.length > 0;
  const rejected = !hasNews && outgoing.findLast((o) => o.error);
  if (rejected) return html`<b class="error">${t("previewUnsent")}</b> ${isolateText(summarize(toMessage(rejected)))}`;
  if (draft && !hasNews) return html`<b>${t("previewDraft")}</b> ${isolateText(draft)}`;

  const pending = outgoing.findLast((o) => !o.error);
  if (!pending && !edit) return;
  const text = isolateText(pending ? summarize(toMessage(pending)) : edit);
  return html`${icon("clock")}<span class="spoken">${t("sending")}</span>${t("previewOwn", { text })}`;
}
