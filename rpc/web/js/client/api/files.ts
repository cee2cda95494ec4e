import { anySignal, untilAborted } from "../base/abort.ts";
import { toContent, type Content } from "../base/blob.ts";
import { steadyNow } from "../base/clock.ts";
import { ChatError } from "../base/errors.ts";
import { URLCache } from "./fileurls.ts";
import type { Attachment } from "../../gen/raftchat/v1/message_pb.ts";
import { removeMetadata } from "./metadata.ts";
import { retry } from "../base/retry.ts";
import { sleep } from "../base/sleep.ts";
import { checkDownload, download, upload, type TransferOptions } from "../transport/transfer.ts";
import { stallTimeout } from "../transport/retries.ts";
import type { FailoverTransport } from "../transport/transport.ts";

/** UploadOptions configures {@link Files.upload}. */
export interface UploadOptions extends TransferOptions {
  /** The name that other users see. The default is the name of a File. */
  name?: string;

  /**
   * The room for which the file is meant. With it, the cluster and the
   * application can reject the file before it is transferred.
   */
  roomId?: string;

  /**
   * Whether a photo or a video keeps what its camera has recorded, such as the
   * place. Everybody who can download the file can read that.
   */
  keepMetadata?: boolean;
}

/** ShowOptions configures {@link Files.show}. */
export interface ShowOptions {
  /** Aborting this signal ends the attempts to load the file. */
  signal?: AbortSignal;

  /**
   * onError is called if the element cannot show the file. The reason is
   * NO_SUCH_FILE if the user has lost the access, and NOT_LOADED if the browser
   * cannot load or decode the file. To try again, call show again.
   */
  onError?: (err: unknown) => void;
}

/**
 * An element does not tell why it has failed. So show gives up after
 * maxFailures failures that are less than failureTime milliseconds apart.
 */
const maxFailures = 3;
const failureTime = 60_000;

/**
 * Files uploads, shows and downloads the files that the cluster stores, whose
 * URIs have the form "chat-file:ID". A user can get the files of the messages
 * and avatars that the user can see. For all other URIs, the methods fail with
 * the reason NO_SUCH_FILE.
 *
 * A transfer may take any time. If its node fails, or nothing moves for 10
 * seconds, it continues on another node. It gives up when its attempts have got
 * no further for 30 seconds, or a few minutes if the nodes are unresponsive.
 * FileService in the schema lists the reasons of errors.
 */
export class Files {
  /** The tag keeps Vue from using a proxy, which would lack the private fields. */
  readonly [Symbol.toStringTag] = "Files";

  #transport: FailoverTransport;
  #urls: URLCache;
  #shown = new WeakMap<Element, AbortController>();

  /** Programs use Client.files, and not this constructor. */
  constructor(t: FailoverTransport) {
    this.#transport = t;
    this.#urls = new URLCache(t);
  }

  /**
   * upload stores a file, and returns when the file is durable. Put the result
   * into the attachments of a message, or its uri into an avatarUri. Until then
   * only the user can download the file, and it expires after a day. So after
   * an error, simply upload the file again. A file can be used only once.
   *
   * A photo or a video loses its metadata, such as the place, before it leaves
   * the device; see {@link UploadOptions.keepMetadata}. Its pixels stay as they
   * are. If that is impossible, nothing is sent: upload fails with FILE_CORRUPT
   * for a corrupt file, and with LOCATION_NOT_REMOVED for a raw photo, or for a
   * video in React Native.
   *
   * In a browser, the result for an image has its width and height. With
   * Options.fetch, a browser reports no progress before the end.
   */
  async upload(file: Blob, o: UploadOptions = {}): Promise<Attachment> {
    const query = new URLSearchParams({ name: o.name ?? (file as File).name ?? "" });
    if (o.roomId) query.set("room_id", o.roomId);

    const login = this.#transport.session.bind();
    const content = o.keepMetadata ? toContent(file) : await untilAborted(withoutMetadata(file), o.signal);
    login.check();

    const attachment = await upload(this.#transport, content, String(query), o);
    if (!attachment.mediaType.startsWith("image/")) return attachment;

    try {
      const image = await createImageBitmap(file);
      Object.assign(attachment, { width: image.width, height: image.height });
      image.close();
    } catch {
      // The size is optional. The runtime may lack the function or the format.
    }
    return attachment;
  }

  /**
   * url returns an address that needs no header, for example for an <img>. It
   * is valid for at least five minutes, so call url again for each later use.
   * Everybody who has the address can download this one file.
   *
   * The calls of one task share a request, and the results are cached.
   */
  url(uri: string): Promise<string> {
    return this.#urls.get(uri);
  }

  /** hasURL reports whether url and show need no further call for a file. */
  hasURL(uri: string): boolean {
    return this.#urls.has(uri);
  }

  /**
   * show sets the src of an <img>, <audio> or <video>. If the URL expires or
   * its node fails, show sets a new URL, and a video continues at its position.
   * It waits while the cluster is unavailable. A later call for the same
   * element replaces this one, and a removed element needs no cleanup.
   */
  show(element: HTMLImageElement | HTMLMediaElement, uri: string, o: ShowOptions = {}) {
    const replaced = new AbortController();
    this.#shown.get(element)?.abort();
    this.#shown.set(element, replaced);
    const signal = o.signal ? anySignal(o.signal, replaced.signal) : replaced.signal;

    // Chromium pauses a player that fails, but fires "pause" only after "error".
    let isPlaying = "paused" in element && !element.paused;
    element.addEventListener("play", () => (isPlaying = true), { signal });
    element.addEventListener("pause", () => (isPlaying = false), { signal });

    let failures = 0;
    let failureEnd = 0; // as in steadyNow
    const load = async (cause?: "error" | "stall") => {
      const wasInterrupted = cause === "error" && isPlaying;
      if (cause === "error") {
        failures = steadyNow() < failureEnd ? failures + 1 : 1;
        failureEnd = steadyNow() + failureTime;
        await sleep((failures - 1) * 1_000, signal);
      }

      const url = await retry(signal, () => this.#urls.get(uri, !!cause));
      if (failures >= maxFailures) throw new ChatError("NOT_LOADED", "the browser cannot load or show this file");
      const isUnchanged = cause !== "error" && url === element.src;
      if (signal.aborted || isUnchanged) return;

      // The user may have pressed Play before the element had its first URL.
      setSource(element, url, !!cause || !element.src, wasInterrupted);

      // An unresponsive node causes no error event for minutes.
      const isWaiting = () => ("complete" in element ? !element.naturalWidth : element.readyState < 1);
      setTimeout(() => {
        if (element.src === url && element.isConnected && isWaiting()) void start("stall");
      }, stallTimeout);
    };

    const start = (cause?: "error" | "stall") =>
      load(cause).catch((err) => {
        if (!signal.aborted) o.onError?.(err);
      });
    element.addEventListener("error", () => start("error"), { signal });
    void start();
  }

  /**
   * save lets the browser save a file, as a click on a link does. It first
   * checks the access, the node and the bucket, because the browser would not
   * report their errors to the page.
   */
  async save(uri: string): Promise<void> {
    await checkDownload(this.#transport, uri);
    const href = `${await this.#urls.get(uri, true)}&download`;
    Object.assign(document.createElement("a"), { href, download: "" }).click();
  }

  /**
   * download returns the content of a file. It fails with FILE_CORRUPT if the
   * content does not have the SHA-256 of the upload.
   *
   * The Blob has no type, because a URL of createObjectURL has the origin of
   * the page, in which the HTML or SVG of another user must not run.
   */
  async download(uri: string, o: TransferOptions = {}): Promise<Blob> {
    const parts: BlobPart[] = [];
    await download(this.#transport, uri, (part) => parts.push(part as BlobPart), o);
    return new Blob(parts, { type: "application/octet-stream" });
  }

  /**
   * stream is like download, but does not keep the file in memory. Use the
   * content only if the stream ends without an error.
   */
  stream(uri: string, o: TransferOptions = {}): ReadableStream<Uint8Array> {
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    const writer = writable.getWriter();
    const cancelled = new AbortController();
    writer.closed.catch((err) => cancelled.abort(err));
    const signal = o.signal ? anySignal(o.signal, cancelled.signal) : cancelled.signal;

    download(this.#transport, uri, (part) => writer.write(part), { ...o, signal })
      .then(() => writer.close())
      .catch((err) => writer.abort(err));
    return readable;
  }
}

async function withoutMetadata(file: Blob): Promise<Content> {
  return removeMetadata(file).catch((err) => {
    if (err instanceof ChatError) throw err;
    const text = "the metadata of the file cannot be removed; select the file again, or set keepMetadata";
    throw new ChatError("FILE_CORRUPT", text, err);
  });
}

/** setSource sets a URL. With resume, audio and video continue to play. */
function setSource(
  element: HTMLImageElement | HTMLMediaElement,
  url: string,
  resume: boolean,
  wasInterrupted: boolean,
) {
  const { currentTime, paused } = element as HTMLMediaElement;
  element.src = url;
  if (!resume || !("play" in element)) return;
  element.currentTime = currentTime;
  if (!paused || wasInterrupted) element.play().catch(() => {}); // The user can start it again.
}
