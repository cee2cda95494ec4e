// Browsers cannot send the streams of FileService, so this module uses the
// routes of HTTP that the schema describes beside that service.
import { fromJsonString } from "@bufbuild/protobuf";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import { anySignal, untilAborted } from "../base/abort.ts";
import { readBlob, type Content } from "../base/blob.ts";
import { steadyNow } from "../base/clock.ts";
import { ChatError } from "../base/errors.ts";
import { sleep } from "../base/sleep.ts";
import { AttachmentSchema, type Attachment } from "../../gen/raftchat/v1/message_pb.ts";
import type { Endpoint } from "./endpoints.ts";
import { isOtherURL, redirectError } from "./redirect.ts";
import { statusError, toError } from "./stream.ts";
import { Retries, stallTimeout } from "./retries.ts";
import type { FailoverTransport } from "./transport.ts";
import { Watchdog, type Attempt } from "./watchdog.ts";

/** TransferOptions configures an upload or a download. */
export interface TransferOptions {
  /** Aborting this signal ends the transfer with the reason of the signal. */
  signal?: AbortSignal;

  /**
   * onProgress receives the transferred bytes and the size of the file. An
   * upload starts again at 0 if it moves to another node.
   */
  onProgress?: (bytes: number, size: number) => void;
}

const storedFilePrefix = "chat-file:";

/**
 * isStoredFile reports whether a URI has the form "chat-file:ID" of a file that
 * the cluster stores. Other URIs are claims of their sender.
 */
export const isStoredFile = (uri: string): boolean => uri.startsWith(storedFilePrefix);

export const noSuchFile = () => new ChatError("NO_SUCH_FILE", "no such file");

/**
 * The client cannot see bytes move that wait in buffers, and a proxy may buffer
 * a whole file. So the response to an upload gets the additional time that the
 * file needs on a link with slowBytesPerMs. After maxQuietTime without a sign of
 * life, only the maxBufferedBytes count that a connection itself can hold.
 */
const maxBufferedBytes = 2 << 20;
const slowBytesPerMs = 32;
const maxQuietTime = 60_000;

/** These milliseconds leave room for two probes within maxQuietTime. */
const probeInterval = 10_000;
const probeTimeout = 20_000;

const partBytes = 64 << 10;

/** upload sends a file to one node after another, until one has stored it. */
export function upload(t: FailoverTransport, file: Content, query: string, o: TransferOptions): Promise<Attachment> {
  const transfer = { position: 0 };
  const call = { signal: o.signal, ownTimeout: stallTimeout, transfer, changesState: true, isHarmless: true };
  return new Retries(call, t).tryNodes(async (endpoint, attempt) => {
    await checkReadable(file);

    const { watchdog } = attempt;
    const { timeout } = watchdog;
    const { baseUrl } = endpoint;
    const quietTimeout = timeout + maxBufferedBytes / slowBytesPerMs;
    watchdog.getLimit = () => (steadyNow() - endpoint.lastHeard < maxQuietTime ? Infinity : quietTimeout);
    void probeWhile(() => watchdog.timeout > quietTimeout, t, endpoint, attempt);

    const onSent = (bytes: number) => {
      const bufferedBytes = bytes < file.size ? 0 : bytes;
      watchdog.timeout = timeout + bufferedBytes / slowBytesPerMs;
      watchdog.markProgress();
      transfer.position = bytes;
      reportProgress(o, bytes, file.size);
    };
    onSent(0);

    // Bytes have no type of their own, and Android sends no body without one.
    if (ArrayBuffer.isView(file.body)) attempt.headers.set("Content-Type", file.type || "application/octet-stream");

    const post = !t.fetch && hasXHRProgress() ? postWithXHR : postWithFetch;
    const { status, index, text } = await post(`${baseUrl}/files?${query}`, file, attempt, onSent);
    if (status >= 300) throw responseError(status, text);

    if (transfer.position < file.size) onSent(file.size);
    t.session.updateIndex(Number(index));
    return fromJsonString(AttachmentSchema, text, { ignoreUnknownFields: true });
  });
}

/**
 * probeWhile asks a node for signs of life until the attempt ends, unless other
 * calls or a stream provide them.
 */
async function probeWhile(isNeeded: () => boolean, t: FailoverTransport, endpoint: Endpoint, attempt: Attempt) {
  const url = `${endpoint.baseUrl}/raftchat.v1.ClusterService/GetStatus`;
  const headers = new Headers(attempt.headers);
  headers.set("Content-Type", "application/json");

  for (;;) {
    await sleep(probeInterval, attempt.signal).catch(() => {});
    if (attempt.signal.aborted) return;
    if (!isNeeded() || steadyNow() - endpoint.lastHeard < probeInterval) continue;

    const probe = new Watchdog(probeTimeout, t.fetch);
    const signal = anySignal(attempt.signal, probe.signal);
    const response = await probe.request(url, { method: "POST", headers, body: "{}", signal }).catch(() => undefined);
    probe.stop();

    // A proxy responds with 502 to 504 in place of a node that is down.
    if (response && response.status < 500) t.endpoints.markWorking(endpoint);
  }
}

/**
 * checkReadable fails for a directory, and for a file that has changed since
 * the user has selected it. A request would report that as a lost connection.
 */
async function checkReadable({ body }: Content) {
  if (ArrayBuffer.isView(body)) return;

  await readBlob(body, 0, 1).catch((err) => {
    throw new ChatError("INVALID", "the file cannot be read; select it again", err);
  });
}

type UploadResponse = { status: number; index: string | null; text: string };

const hasXHRProgress = () => !!globalThis.XMLHttpRequest && !!new XMLHttpRequest().upload;

/**
 * In a browser, only XMLHttpRequest reports the progress of a request. It
 * follows each redirect, but drops the token on the way to another origin.
 */
function postWithXHR(url: string, file: Content, { headers, signal }: Attempt, onSent: (bytes: number) => void) {
  const xhr = new XMLHttpRequest();
  const response = new Promise<UploadResponse>((resolve, reject) => {
    xhr.onload = () => {
      if (isOtherURL(url, xhr.responseURL)) reject(redirectError());
      else resolve({ status: xhr.status, index: xhr.getResponseHeader("Chat-Index"), text: xhr.response });
    };
    const fail = () => reject(new Error("the connection is lost"));
    xhr.onerror = fail;
    xhr.onabort = fail;
  });

  xhr.upload.onprogress = ({ loaded }) => onSent(loaded);
  xhr.open("POST", url);
  headers.forEach((value, name) => xhr.setRequestHeader(name, value));
  xhr.send(file.body);
  return untilAborted(response, signal).finally(() => xhr.abort());
}

/**
 * Node.js reads a body through its method stream, which thus sees the progress.
 * Any other fetch gets the time that the whole file needs on a slow link.
 */
async function postWithFetch(url: string, file: Content, attempt: Attempt, onSent: (bytes: number) => void) {
  const { headers, signal, watchdog } = attempt;
  watchdog.timeout += file.size / slowBytesPerMs;

  const onRead = (bytes: number) => {
    if (!signal.aborted) onSent(bytes);
  };
  const body = ArrayBuffer.isView(file.body) ? file.body : withProgress(file.body, onRead);

  // Without window, Node.js would keep a copy of the whole body.
  const init = { method: "POST", window: null, headers, signal, body } as const;
  const response = await watchdog.request(url, init);
  const text = await readText(response, attempt);
  return { status: response.status, index: response.headers.get("Chat-Index"), text };
}

/** withProgress returns a copy of file whose method stream calls onRead. */
function withProgress(file: Blob, onRead: (bytes: number) => void): Blob {
  const stream = (position = 0) =>
    new ReadableStream({
      async pull(controller) {
        if (position >= file.size) return controller.close();
        controller.enqueue(await readBlob(file, position, position + partBytes));
        position += partBytes;
        onRead(Math.min(position, file.size));
      },
    });
  return Object.assign(file.slice(0, file.size, file.type), { stream });
}

/**
 * download passes the content of a file to write, and waits for each call. If a
 * node fails, it continues on another node at the same position. At the end, it
 * compares the SHA-256 of the content with the ETag.
 */
export async function download(
  t: FailoverTransport,
  uri: string,
  write: (part: Uint8Array) => unknown,
  o: TransferOptions,
): Promise<void> {
  const path = filePath(uri);
  const transfer = { position: 0 };
  const hash = sha256.create(); // crypto.subtle cannot hash a stream
  const call = { signal: o.signal, ownTimeout: stallTimeout, transfer };
  return new Retries(call, t).tryNodes(async ({ baseUrl }, attempt) => {
    const { headers, signal, watchdog } = attempt;
    // The range has one byte that has arrived already, so it is never empty.
    if (transfer.position) headers.set("Range", `bytes=${transfer.position - 1}-`);
    const init = { cache: "no-store", headers, signal } as const;
    const response = await watchdog.request(`${baseUrl}/${path}`, init);
    if (response.status >= 300) throw responseError(response.status, await readText(response, attempt));

    const wantHash = response.headers.get("ETag")?.match(/[0-9a-f]{64}/)?.[0];
    if (!wantHash) throw new Error("the response lacks the ETag of a node"); // such as the page of a proxy

    // A proxy may ignore the range, and send the whole file.
    let end = response.status === 206 ? transfer.position - 1 : 0;
    const size = end + Number(response.headers.get("Content-Length"));
    for await (const part of watchdog.read(response, signal)) {
      end += part.length;
      if (end <= transfer.position) continue;

      const fresh = part.subarray(transfer.position - end);
      hash.update(fresh);
      watchdog.pause();
      await untilAborted(Promise.resolve(write(fresh)), signal);
      watchdog.resume();

      transfer.position = end;
      reportProgress(o, end, Math.max(size, end));
    }

    if (bytesToHex(hash.digest()) !== wantHash)
      throw new ChatError("FILE_CORRUPT", "the content of the file differs from its upload; tell an operator");
  });
}

/**
 * checkDownload reads the first byte of a file. Unlike HEAD, that also shows
 * whether the bucket works.
 */
export async function checkDownload(t: FailoverTransport, uri: string): Promise<void> {
  const path = filePath(uri);
  return new Retries({ ownTimeout: stallTimeout, transfer: { position: 0 } }, t).tryNodes(async (endpoint, attempt) => {
    const { headers, signal, watchdog } = attempt;
    headers.set("Range", "bytes=0-0");
    const response = await watchdog.request(`${endpoint.baseUrl}/${path}`, { cache: "no-store", headers, signal });

    const isEmpty = response.status === 416;
    if (response.status >= 300 && !isEmpty) throw responseError(response.status, await readText(response, attempt));
    await response.body?.cancel(); // a proxy may ignore the range
  });
}

function filePath(uri: string): string {
  if (!isStoredFile(uri)) throw noSuchFile();
  return `files/${encodeURIComponent(uri.slice(storedFilePrefix.length))}`;
}

async function readText(response: Response, { signal }: Attempt): Promise<string> {
  return new TextDecoder().decode(await untilAborted(response.arrayBuffer(), signal));
}

/** responseError returns the error of a node, or that of a proxy. */
function responseError(status: number, text: string): Error {
  try {
    const json = JSON.parse(text);
    if (json.details.length) return toError(json);
  } catch {
    // The response is not from a node.
  }

  // Each node is behind such a proxy, so another attempt would be in vain.
  if (status === 413) return new ChatError("FILE_TOO_LARGE", "the file is too large for a proxy before the cluster");
  return statusError(status);
}

/** An exception in the callback must not look like the failure of a node. */
function reportProgress({ onProgress, signal }: TransferOptions, bytes: number, size: number) {
  queueMicrotask(() => {
    if (!signal?.aborted) onProgress?.(bytes, size);
  });
}
