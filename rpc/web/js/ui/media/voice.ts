// A voice message is an ordinary audio file with a name such as
// "voice-message-7s.m4a". The name has the duration, because the header of a
// recording often lacks it. Unlike other fields, a name also passes each step
// from the recorder to the reader, and means something in other clients.

import { css, html, nothing } from "lit";
import { live } from "lit/directives/live.js";
import { storedSource, style } from "../core/directives.ts";
import { ChatElement, define } from "../core/element.ts";
import { icon } from "../core/icons.ts";
import { formatNumber, t } from "../core/locale.ts";

/** voiceName returns the name of the file of a voice message. */
export const voiceName = (seconds: number, extension: string) =>
  `voice-message-${Math.max(1, Math.round(seconds))}s.${extension}`;

/** voiceSeconds returns the duration of a voice message, and 0 for other files. */
export function voiceSeconds({ name, mediaType }: { name: string; mediaType?: string }): number {
  const seconds = /^voice-message-(\d{1,4})s\.(m4a|ogg|webm)$/.exec(name)?.[1];
  return seconds && mediaType?.startsWith("audio/") ? Number(seconds) : 0;
}

/** formatClock returns a text such as "1:07". */
export function formatClock(seconds: number): string {
  const whole = Math.floor(seconds);
  return `${formatNumber(Math.floor(whole / 60))}:${formatNumber(whole % 60, { minimumIntegerDigits: 2 })}`;
}

/**
 * VoicePlayer plays a voice message. It shows the duration until the message
 * starts, and then the position.
 *
 * The sender chooses the size of the file, so the player gets its source only
 * when the user starts it.
 */
class VoicePlayer extends ChatElement {
  static properties = { uri: {}, seconds: { type: Number }, hasStarted: { state: true } };

  /** The stored file. A message that is not sent yet has none. */
  declare uri?: string;
  declare seconds: number;

  /** Whether the user has already asked to play the message, as with Retry. */
  declare autoplay?: boolean;

  /** onError is called if the file cannot be loaded or decoded. */
  declare onError: () => void;

  declare private hasStarted?: boolean;

  static styles = css`
    chat-voice {
      display: flex;
      align-items: center;
      gap: 10px;
      min-height: 54px;
      padding: 5px 12px 5px 8px;
    }
    chat-voice .icon,
    chat-voice .icon:enabled:hover {
      padding: 9px;
      border-radius: 50%;
      background: var(--accent);
      color: var(--on-accent);
    }
    chat-voice .icon svg {
      fill: currentColor;
    }
    chat-voice[inert] :is(.icon, input) {
      opacity: 0.45;
    }
    chat-voice input {
      --track: linear-gradient(to right, var(--accent) var(--played), color-mix(in srgb, var(--ink) 22%, #0000) 0);
      flex: 1;
      width: 0;
      height: 44px;
      margin: 0;
      appearance: none;
      cursor: pointer;
      touch-action: pan-y;
      background: var(--track) center / 100% 4px no-repeat;
    }
    chat-voice input::-webkit-slider-thumb {
      width: 14px;
      height: 14px;
      border-radius: 50%;
      appearance: none;
      background: var(--accent);
    }
    chat-voice input::-moz-range-thumb {
      width: 14px;
      height: 14px;
      border: 0;
      border-radius: 50%;
      background: var(--accent);
    }
    chat-voice span {
      color: var(--soft);
      font-size: 0.87em;
      font-variant-numeric: tabular-nums;
    }
    .bubbles .row .card:has(> chat-voice) {
      border-color: transparent;
      border-radius: calc(var(--radius) * 1.8);
      background: var(--bubble);
    }
    @media (pointer: coarse) {
      chat-voice .icon,
      chat-voice .icon:enabled:hover {
        padding: 12px;
      }
    }
    @media (forced-colors: active) {
      chat-voice input {
        appearance: auto;
      }
    }
  `;

  #redraw = () => this.requestUpdate();

  get #audio() {
    return this.querySelector("audio")!;
  }

  protected render() {
    const { paused = true, currentTime = 0, duration = NaN } = this.#audio ?? {};
    // The name has only whole seconds, and a browser may only have an estimate.
    const length = Math.abs(duration - this.seconds) < 1 ? duration : this.seconds;
    const isAtStart = paused && !currentTime;
    const label = t(paused ? "playFile" : "pauseFile", { name: t("voiceMessage") });

    return html`<button type="button" class="icon" value="play" title=${label} aria-label=${label}
        @click=${this.#toggle}>${icon(paused ? "play" : "pause")}</button>
      <input type="range" step="any" max=${length} .value=${live(String(currentTime))} aria-label=${t("playPosition")}
        aria-valuetext="${formatClock(currentTime)} / ${formatClock(this.seconds)}" @input=${this.#seek}
        ${style({ "--played": `${(100 * currentTime) / length}%` })} />
      <span>${formatClock(isAtStart ? this.seconds : currentTime)}</span>
      <audio preload="none" ${this.uri && this.hasStarted ? storedSource(this.uri, this.onError) : nothing}
        @play=${this.#start} @pause=${this.#redraw} @emptied=${this.#redraw} @timeupdate=${this.#redraw}
        @ended=${this.#rewind}></audio>`;
  }

  protected firstUpdated() {
    if (!this.autoplay) return;
    this.querySelector("button")!.focus({ preventScroll: true });
    this.#toggle();
  }

  #start() {
    this.hasStarted = true;
    this.requestUpdate();
  }

  #toggle() {
    const audio = this.#audio;
    if (audio.paused)
      audio.play().catch(() => {}); // onError reports a failure.
    else audio.pause();
  }

  #seek(e: Event) {
    this.#audio.currentTime = (e.target as HTMLInputElement).valueAsNumber;
    this.requestUpdate();
  }

  #rewind() {
    this.#audio.pause();
    this.#audio.currentTime = 0;
  }
}
define("chat-voice", VoicePlayer);
