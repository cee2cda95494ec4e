import { isStoredFile, type Attachment } from "chat-client";
import { html } from "lit";
import { showProgress } from "../widgets/progress.ts";
import { t } from "../core/locale.ts";
import { isLocalURI } from "../core/localfiles.ts";
import { session } from "../core/session.ts";
import { voiceSeconds } from "./voice.ts";

/**
 * attachmentName returns the name of an attachment without the characters that
 * reverse text. With those, "fdp.exe" could look like "exe.pdf".
 */
export function attachmentName(a: Pick<Attachment, "name" | "uri">): string {
  if (voiceSeconds(a)) return t("voiceMessage");

  const name = a.name || (isStoredFile(a.uri) || isLocalURI(a.uri) ? "" : a.uri);
  return name.replace(/[\p{Cc}\p{Bidi_Control}]/gu, "").trim() || t("unnamedFile");
}

/**
 * summarizeFiles returns a text such as "2 photos, plan.pdf". The name that a
 * camera gives to a photo tells the reader nothing.
 */
export function summarizeFiles(files: readonly { name: string; uri: string; mediaType?: string }[]): string {
  const others = files.filter((file) => !file.mediaType?.startsWith("image/"));
  const count = files.length - others.length;
  const photos = count ? [t("photoCount", { count })] : [];
  return [...photos, ...others.map(attachmentName)].join(", ");
}

/**
 * renderFileName shows the name of an attachment in one line. The extension
 * says what a file does, so no name can push it out of view or to the front.
 */
export function renderFileName(a: Attachment) {
  const [, stem, extension] = /^(.*?)(\.[^.]{1,10})?$/su.exec(attachmentName(a))!;
  return html`<span class="file-name" dir="ltr"><bdi class="ellipsis">${stem}</bdi><span>${extension}</span></span>`;
}

/** canShow is true if all browsers show a file, and its header cannot lie. */
export const canShow = (a: Attachment) => /^image\/(png|jpeg|gif|webp)$/.test(a.mediaType);

/** saveFile lets the browser save a stored file, or says why it cannot. */
export function saveFile(from: Node, a: Attachment) {
  void showProgress(from, session.client.files.save(a.uri));
}
