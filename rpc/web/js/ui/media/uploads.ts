import type { Attachment, OutgoingFile, UploadOptions } from "chat-client";
import { html, nothing } from "lit";
import { guard } from "lit/directives/guard.js";
import { live } from "lit/directives/live.js";
import { repeat } from "lit/directives/repeat.js";
import { attachmentName } from "./file.ts";
import { icon, iconButton } from "../core/icons.ts";
import { formatSize, t } from "../core/locale.ts";
import { isLocalURI, newLocalURI } from "../core/localfiles.ts";
import { uploadFile } from "./photo.ts";
import { session } from "../core/session.ts";
import { drawPreview, photoArea, reducePhoto } from "./thumbnail.ts";

/**
 * Upload is a file of a draft or of an unsent message, as JSON. Session.files has
 * its content, and the outbox of the mirror uploads it.
 */
export interface Upload extends OutgoingFile, Partial<Pick<Attachment, "mediaType" | "data" | "thumbnailUri">> {
  /** The size in pixels, after the browser has decoded an image. */
  width?: number;
  height?: number;

  /** Whether a large photo keeps its size. */
  isOriginal?: boolean;

  /** Whether the file was removed, because another user has opened the chat. */
  isLost?: boolean;
}

/** createUpload keeps a file on this device. */
export function createUpload(file: File): Upload {
  const name = file.name.replace(/[\p{Cc}\p{Bidi_Control}]/gu, "");
  const upload = { uri: newLocalURI(), name, size: file.size, mediaType: file.type };
  if (!describeProblem(upload)) session.files.add(upload, file);
  return upload;
}

/** toUpload is for an attachment that the application has uploaded itself. */
export function toUpload({ uri, name, mediaType, data, thumbnailUri, width, height, sizeBytes }: Attachment): Upload {
  return { uri, name, mediaType, data, thumbnailUri, width, height, size: Number(sizeBytes) };
}

/** UnsentAttachment stands for an Upload in the timeline. */
export type UnsentAttachment = Attachment & { upload: Upload };

export const isUnsent = (a: Attachment): a is UnsentAttachment => "upload" in a;

export const toUnsentAttachment = (upload: Upload) => ({ ...toAttachment(upload), upload }) as UnsentAttachment;

function toAttachment(u: Upload): Attachment {
  const { uri, name, mediaType = "", data = "", thumbnailUri = "", width = 0, height = 0 } = u;
  const rest = { $typeName: "raftchat.v1.Attachment", sizeBytes: BigInt(u.size), sha256: new Uint8Array() } as const;
  return { uri, name, mediaType, data, thumbnailUri, width, height, ...rest };
}

const mayReduce = (u: Upload) => u.mediaType === "image/jpeg" && !u.isOriginal;

/** describeProblem says why a file cannot be sent, or returns "". */
export function describeProblem(u: Upload): string {
  if (u.isLost) return t("uploadMissing");

  const limit = session.settings?.maxFileBytes;
  return limit && u.size > limit && !mayReduce(u) ? t("fileTooLarge", { size: formatSize(limit) }) : "";
}

/** upload is one attempt of the outbox. */
export async function upload(u: Upload, o: UploadOptions): Promise<Attachment> {
  if (!isLocalURI(u.uri)) return toAttachment(u);

  const { files } = session.client; // The user may change during the upload.
  const original = !u.isLost && (await session.files.read(u));
  if (!original) throw new Error(t("uploadMissing"));
  const content = mayReduce(u) ? await reducePhoto(original).catch(() => original) : original;
  return uploadFile(files, content, o);
}

const previews = new WeakMap<Upload, Promise<Awaited<ReturnType<typeof drawPreview>> | undefined>>();

/** A decoded photo takes 50 MB and more, so only one is decoded at a time. */
let lastPreview: Promise<unknown> = Promise.resolve();

/** loadPreview returns undefined unless the browser can decode the file. */
export async function loadPreview(u: Upload) {
  if (!isLocalURI(u.uri) || !u.mediaType?.startsWith("image/")) return;

  if (!previews.has(u)) {
    const { files } = session;
    const preview = lastPreview.then(async () => drawPreview((await files.read(u))!)).catch(() => undefined);
    previews.set(u, preview);
    lastPreview = preview.then(() => {});
  }
  return previews.get(u);
}

/** showsPreview reports whether an unsent file appears as a photo. */
export const showsPreview = (u: Upload) => !!u.width || /^image\/(png|jpeg|gif|webp)$/.test(u.mediaType ?? "");

/** A strict content security policy forbids the URL of a local image. */
export const renderPreview = (u: Upload) =>
  guard([u], () => {
    const canvas = Object.assign(document.createElement("canvas"), { hidden: true });
    void loadPreview(u).then((preview) => {
      if (!preview) return;
      const { width, height } = preview.picture;
      Object.assign(canvas, { width, height, hidden: false });
      canvas.getContext("2d")!.drawImage(preview.picture, 0, 0);
    });
    return canvas;
  });

/** renderUploads shows the files of a draft. */
export function renderUploads(uploads: Upload[], remove: (u: Upload) => void) {
  if (!uploads.length) return nothing;
  return html`<ul class="uploads">${repeat(
    uploads,
    (u) => u,
    (u) => renderUpload(u, () => remove(u)),
  )}</ul>`;
}

function renderUpload(u: Upload, remove: () => void) {
  const name = attachmentName(u);
  const problem = describeProblem(u);
  const state = problem
    ? html`<bdi class="error" role="alert">${problem}</bdi>`
    : html`<bdi>${formatSize(u.size)}</bdi>`;
  return html`<li class=${problem ? "upload failed" : "upload"} part="upload">
    <span class="preview" aria-hidden="true">${icon("file")}${renderPreview(u)}</span>
    <div><bdi class="ellipsis" title=${name}>${name}</bdi><small>${state}</small></div>
    ${iconButton("close", t("removeFile", { name }), remove)}
  </li>`;
}

/** renderOriginalChoice lets the user keep the size of the large photos. */
export function renderOriginalChoice(uploads: Upload[], onChange: () => void) {
  const photos = uploads.filter((u) => u.mediaType === "image/jpeg" && u.width! * u.height! > photoArea);
  if (!photos.length) return nothing;

  const choose = (e: Event) => {
    for (const photo of photos) photo.isOriginal = (e.target as HTMLInputElement).checked;
    onChange();
  };
  return html`<label class="size-choice"><input type="checkbox" .checked=${live(photos.every((u) => u.isOriginal))}
    @change=${choose} />${t("uploadOriginal")}</label>`;
}
