// Only a page that has turned voice messages on loads this module.

import { css, html } from "lit";
import type { Draft } from "./drafts.ts";
import { adopt } from "../core/element.ts";
import { icon, iconButton } from "../core/icons.ts";
import { t, type Strings } from "../core/locale.ts";
import { session } from "../core/session.ts";
import { formatClock, voiceName } from "../media/voice.ts";

/**
 * The formats, beginning with the one that most devices play. The AAC encoder
 * of Windows has no rate below 96 kbit/s. MP4 without a codec comes last,
 * because Chromium fills it with Opus.
 */
const formats = [
  { mimeType: "audio/mp4;codecs=mp4a.40.2", extension: "m4a", audioBitsPerSecond: 96_000 },
  { mimeType: "audio/ogg;codecs=opus", extension: "ogg", audioBitsPerSecond: 32_000 },
  { mimeType: "audio/webm;codecs=opus", extension: "webm", audioBitsPerSecond: 32_000 },
  { mimeType: "audio/mp4", extension: "m4a", audioBitsPerSecond: 96_000 },
];

type Format = (typeof formats)[number];

/** A shorter recording is the result of a double tap, and cannot be sent. */
const minSeconds = 0.5;
const maxSeconds = 600;
const tickMs = 200;

/** The texts for the errors of getUserMedia. */
const failures: Record<string, keyof Strings> = {
  NotAllowedError: "microphoneDenied",
  SecurityError: "microphoneDenied",
  NotFoundError: "microphoneMissing",
};

const styles = css`
  chat-composer .line:has(+ .recorder) {
    display: none;
  }
  chat-composer .line.recorder {
    align-items: center;
    gap: 8px;
  }
  chat-composer form:has(.recorder) {
    border-color: var(--accent);
  }
  .recorder .dot {
    flex: none;
    width: 10px;
    height: 10px;
    border-radius: 50%;
    background: var(--soft);
  }
  .recorder .dot.live {
    background: light-dark(#d92d20, #ff6b5e);
    animation: pulse 0.8s infinite alternate;
  }
  .recorder [role="timer"] {
    font-weight: 550;
    font-variant-numeric: tabular-nums;
  }
  .recorder [role="status"] {
    flex: 1;
    min-width: 0;
    color: var(--soft);
    font-size: 0.87em;
    line-height: 1.2;
  }
  .recorder [aria-disabled="true"] {
    opacity: 0.45;
    cursor: default;
  }
  @keyframes pulse {
    to {
      opacity: 0.3;
    }
  }
`;

/** Outcome is a file to send or a text for the user, or empty after Delete. */
export interface Outcome {
  file?: File;
  error?: string;
}

/** Owner is the composer that shows a recording. */
interface Owner extends HTMLElement {
  endRecording(draft: Draft, outcome: Outcome): void;
}

/**
 * Recording is a voice message from the request for the microphone until the
 * user sends or deletes it.
 *
 * The microphone is on only while the user can see the bar of the recording. A
 * recording that stops for another reason than Send or Delete keeps what it
 * has, in memory, and waits for one of these.
 */
export class Recording {
  #composer: Owner;
  #draft: Draft;

  #state: "waitsForMicrophone" | "recording" | "recordingStopped" | "recordingLimit" | "ended" = "waitsForMicrophone";
  #stream?: MediaStream;
  #recorder?: MediaRecorder;
  #file?: Promise<File>; // is fulfilled after the recorder has stopped
  #seconds = 0;
  #startTime = 0; // as in performance.now
  #timer?: ReturnType<typeof setInterval>;

  constructor(composer: Owner, draft: Draft) {
    this.#composer = composer;
    this.#draft = draft;
  }

  /** start asks for the microphone, and records. */
  async start() {
    const format = formats.find((f) => globalThis.MediaRecorder?.isTypeSupported(f.mimeType));
    if (!isSecureContext) return this.#fail("recordingInsecure");
    if (!format || !navigator.mediaDevices) return this.#fail("recordingUnsupported");

    session.beforeClose.add(this.#delete);
    try {
      this.#stream = await navigator.mediaDevices.getUserMedia({ audio: { channelCount: 1 } });
      // The user may have left while the browser has asked for permission.
      if (this.#state === "ended") this.#release();
      else this.#record(this.#stream, format);
    } catch (err) {
      this.#fail(failures[(err as Error).name] ?? "microphoneFailed");
    }
  }

  #record(stream: MediaStream, format: Format) {
    const root = this.#composer.getRootNode() as ShadowRoot;
    for (const player of root.querySelectorAll<HTMLMediaElement>("audio, video")) player.pause();

    const recorder = new MediaRecorder(stream, format);
    const parts: Blob[] = [];
    recorder.ondataavailable = ({ data }) => parts.push(data);
    this.#file = new Promise((resolve) => {
      // A recorder also stops after an error, and if its microphone is gone.
      recorder.onstop = () => {
        if (this.#state === "recording") this.#interrupt(parts);
        const [type] = format.mimeType.split(";");
        resolve(new File(parts, voiceName(this.#seconds, format.extension), { type }));
      };
    });
    recorder.start();

    this.#recorder = recorder;
    this.#state = "recording";
    this.#startTime = performance.now();
    this.#timer = setInterval(() => this.#tick(limitOf(format)), tickMs);
    addEventListener("beforeunload", this.#warn);
    this.#draft.notify();
  }

  #tick(limit: number) {
    const isVisible = this.#composer.querySelector(".recorder")?.checkVisibility({ visibilityProperty: true });
    this.#measure();
    if (this.#seconds >= limit) this.stop("recordingLimit");
    else if (!isVisible) this.stop();
    this.#draft.notify();
  }

  #measure() {
    if (this.#state === "recording") this.#seconds = (performance.now() - this.#startTime) / 1000;
  }

  #interrupt(parts: Blob[]) {
    this.#measure();
    const hasSound = this.#seconds >= minSeconds && parts.some((part) => part.size);
    if (hasSound) this.stop();
    else this.#fail("microphoneFailed");
  }

  /** stop releases the microphone. The user can still send the recording. */
  stop(state: "recordingStopped" | "recordingLimit" = "recordingStopped") {
    this.#measure();
    if (this.#seconds < minSeconds) return this.#delete();
    if (this.#state !== "recording") return;

    this.#state = state;
    this.#release();
    this.#draft.notify();
  }

  #release() {
    clearInterval(this.#timer);
    if (this.#recorder?.state === "recording") this.#recorder.stop();
    for (const track of this.#stream?.getTracks() ?? []) track.stop();
  }

  async #send() {
    this.stop();
    const file = await this.#file!;
    if (file.size) this.#end({ file });
    else this.#fail("microphoneFailed");
  }

  #delete = () => this.#end({});

  #fail(key: keyof Strings) {
    this.#end({ error: t(key) });
  }

  #end(outcome: Outcome) {
    if (this.#state === "ended") return;
    this.#state = "ended";
    this.#release();
    session.beforeClose.delete(this.#delete);
    removeEventListener("beforeunload", this.#warn);
    this.#composer.endRecording(this.#draft, outcome);
  }

  #warn = (e: Event) => e.preventDefault();

  /** render returns the bar, which hides the line with the field before it. */
  render(composer: Owner, isPaused: boolean) {
    // The user may return to a stopped recording in another composer.
    if (this.#state === "recordingStopped" || this.#state === "recordingLimit") this.#composer = composer;
    adopt(composer, styles);

    const state = this.#state === "ended" ? "recordingStopped" : this.#state;
    const canSend = !isPaused && this.#seconds >= minSeconds;
    const send = () => canSend && this.#send();

    // A disabled button would lose the focus, so it is only marked as disabled.
    return html`<div class="line recorder" part="recorder" role="group" aria-label=${t("voiceMessage")}
      @keydown=${this.#onKey}>
      ${iconButton("trash", t("deleteRecording"), this.#delete)}
      <span class=${state === "recording" ? "dot live" : "dot"}></span>
      <span role="timer">${formatClock(this.#seconds)}</span><span role="status">${t(state)}</span>
      <button type="button" class="icon send" part="send" title=${t("send")} aria-label=${t("send")}
        aria-disabled=${!canSend} @click=${send}>${icon("send")}</button></div>`;
  }

  #onKey = (e: KeyboardEvent) => {
    if (e.key !== "Escape") return;
    e.preventDefault();
    e.stopPropagation(); // Escape would also close the thread.
    this.#delete();
  };
}

/**
 * limitOf returns the seconds after which a recording stops. They are fewer if
 * the cluster stores only small files. The rate is only a wish, so a quarter of
 * the size is spare.
 */
function limitOf({ audioBitsPerSecond }: Format): number {
  const maxBytes = Number(session.settings?.maxFileBytes || Infinity);
  return Math.min(maxSeconds, (0.75 * 8 * maxBytes) / audioBitsPerSecond);
}
