import { isStoredFile, type Attachment } from "chat-client";
import { css, html, nothing, type PropertyValues } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { onDemand } from "../widgets/dialog.ts";
import { storedSource, style } from "../core/directives.ts";
import { ChatElement, define } from "../core/element.ts";
import { attachmentName, canShow, renderFileName, saveFile } from "./file.ts";
import { icon, iconButton, type Icon } from "../core/icons.ts";
import { isLinkPreview, linkPreviewStyles, renderLinkPreview } from "./linkpreview.ts";
import { formatSize, locale, t } from "../core/locale.ts";
import { isUnsent, renderPreview, showsPreview, type UnsentAttachment } from "./uploads.ts";
import { voiceSeconds } from "./voice.ts";

// The limits of a photo or a video in a message, in pixels.
const maxWidth = 400;
const maxHeight = 300;
const minSide = 64;

/** A larger image without a thumbnail is not loaded unless the user asks. */
const maxPreviewBytes = 10e6;
const maxPreviewPixels = 4096 * 4096; // of all originals in a message

/** The node enforces this limit. The real size of a thumbnail is unknown. */
const maxThumbnailPixels = 1024 * 1024;
const maxPagePixels = 4 * maxPreviewPixels; // of all messages together

/** Files are loaded only when their message comes near the screen. */
let observer: IntersectionObserver | undefined;

/** seen has the elements of the page that have come near the screen. */
const seen = new Set<Attachments>();

/** shareBudget lets the messages nearest to the screen show their images. */
function shareBudget() {
  const candidates = [...seen].map((element) => {
    const { top, height } = element.getBoundingClientRect();
    return { element, distance: height ? Math.abs(top + (height - innerHeight) / 2) : Number.MAX_VALUE };
  });

  let pixelsLeft = maxPagePixels;
  for (const { element } of candidates.sort((a, b) => a.distance - b.distance)) {
    const pixels = countPixels(element.attachments);
    element.fitsBudget = pixels <= pixelsLeft;
    if (element.fitsBudget) pixelsLeft -= pixels;
  }
}

let isSharingQueued = false;

/** queueSharing calls shareBudget once for all changes of a rendering. */
function queueSharing() {
  if (isSharingQueued) return;
  isSharingQueued = true;
  queueMicrotask(() => {
    isSharingQueued = false;
    shareBudget();
  });
}

/**
 * Attachments shows the photos, videos, recordings and other files of a
 * message. Its size follows from the attachments alone, so nothing moves when a
 * file arrives or fails.
 */
class Attachments extends ChatElement {
  static properties = { attachments: { attribute: false }, isNear: { state: true }, fitsBudget: { state: true } };
  declare attachments: readonly Attachment[];
  declare isNear: boolean;
  declare fitsBudget: boolean;

  static styles = css`
    chat-attachments {
      display: grid;
      grid-template-columns: minmax(0, 1fr);
      justify-items: start;
      gap: 6px;
    }
    chat-attachments:has(> *) {
      margin-block: 4px;
    }
    chat-attachments > * {
      max-width: 100%;
    }
    chat-attachments .photos {
      display: grid;
      grid-template-columns: repeat(6, 1fr);
      gap: 4px;
      width: ${maxWidth}px;
    }
    chat-attachments .photos > * {
      grid-column: span var(--span);
    }
    chat-attachments > .photo {
      width: var(--width);
    }
    chat-attachments .tile {
      position: relative;
      display: block;
      min-width: 0;
      overflow: hidden;
      aspect-ratio: var(--shape);
      border-radius: var(--radius);
      background: var(--side);
    }
    chat-attachments .tile > :not(.spoken) {
      position: absolute;
      inset: 0;
      width: 100%;
      height: 100%;
    }
    chat-attachments .tile::after {
      content: "";
      position: absolute;
      inset: 0;
      border: 1px solid color-mix(in srgb, var(--ink) 11%, transparent);
      border-radius: inherit;
      pointer-events: none;
    }
    chat-attachments .tile :is(img, canvas) {
      object-fit: scale-down;
    }
    chat-attachments .photos :is(img, canvas) {
      object-fit: cover;
    }
    chat-attachments button.photo {
      cursor: zoom-in;
    }
    chat-attachments .cover {
      display: flex;
      flex-direction: column;
      align-items: center;
      justify-content: center;
      gap: 4px;
      color: var(--soft);
      font-size: 0.87em;
      text-align: center;
    }
    chat-attachments .play {
      padding: 12px;
      border-radius: 50%;
      background: var(--paper);
      color: var(--ink);
      box-shadow: var(--shadow);
    }
    chat-attachments .play svg {
      fill: currentColor;
    }
    chat-attachments .card {
      width: 320px;
      border: 1px solid var(--line);
      border-radius: var(--radius);
      background: var(--paper);
    }
    chat-attachments .card .tile {
      width: 100%;
      border-end-start-radius: 0;
      border-end-end-radius: 0;
      outline-offset: -2px;
    }
    chat-attachments .card .tile::after {
      border-width: 0 0 1px;
    }
    chat-attachments .file {
      display: flex;
      align-items: center;
      gap: 10px;
      padding: 8px;
      color: inherit;
      text-decoration: none;
    }
    @media (hover) {
      chat-attachments :is(a, button).file:hover {
        background: var(--side);
      }
    }
    chat-attachments .file > svg {
      margin-inline: 6px;
      color: var(--soft);
    }
    ${linkPreviewStyles}
    chat-attachments .kind {
      padding: 9px;
      border-radius: var(--radius);
      background: var(--tint);
      color: var(--accent);
    }
    chat-attachments .facts {
      display: grid;
      flex: 1;
      grid-template-columns: minmax(0, 1fr);
      min-width: 0;
      line-height: 1.35;
    }
    chat-attachments .facts small {
      min-height: 1lh;
      font-size: 0.82em;
    }
    chat-attachments .facts small:not(.error) {
      color: var(--soft);
    }
    chat-attachments :is(audio, .listen) {
      display: block;
      width: calc(100% - 16px);
      height: 36px;
      margin: 0 8px 8px;
    }
    chat-attachments .listen {
      border-radius: 18px;
      background: var(--tint);
      color: var(--accent);
    }
    chat-attachments .listen svg {
      margin: auto;
      fill: currentColor;
    }
  `;

  #failed = new Set<string>(); // URIs
  #playing = new Set<string>();
  #strings = locale.strings;

  connectedCallback() {
    super.connectedCallback();
    observer ??= new IntersectionObserver(
      (entries) => {
        for (const entry of entries) {
          const element = entry.target as Attachments;
          element.isNear ||= entry.isIntersecting;
          if (element.isNear && element.isConnected) seen.add(element);
        }
        queueSharing();
      },
      { rootMargin: "600px", scrollMargin: "600px" } as IntersectionObserverInit,
    );
    observer.observe(this);
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    observer!.unobserve(this);
    const wasSeen = seen.delete(this);
    if (wasSeen) queueSharing();
  }

  protected updated(changed: PropertyValues) {
    if (changed.has("attachments") && seen.has(this)) queueSharing();
  }

  protected sessionChanged() {
    if (this.#strings !== locale.strings) this.requestUpdate();
  }

  protected render() {
    this.#strings = locale.strings;
    const previews = findPreviews(this.attachments);
    const others = this.attachments.filter((a) => !previews.has(a));
    return html`${this.#renderPhotos(previews)}${others.map((a) => keyed(a.uri, this.#renderOther(a)))}`;
  }

  #renderPhotos(previews: Map<Attachment, string>) {
    const photos = [...previews.keys()];
    // Rows have three photos. The first ones have two if that avoids a gap.
    const paired = [0, 4, 2][photos.length % 3];
    const fallback = html`<span class="cover">${icon("image")}<span>${t("photoFailed")}</span></span>`;
    const placeholder = html`<span class="cover">${icon("image")}</span>`;

    const tiles = photos.map((a, i) => {
      const tileShape = i < paired ? [4, 3] : [1, 1];
      const [width, height] = photos.length === 1 ? fit(a) : tileShape;
      const shape = style({ "--width": `${width}px`, "--shape": width / height, "--span": i < paired ? 3 : 2 });
      if (isUnsent(a)) return renderUnsentPhoto(a, shape);

      return html`<button type="button" class="tile photo" part="photo" @click=${() => this.#view(photos, i)} ${shape}>
        <span class="spoken">${t("viewFile", { name: attachmentName(a) })}</span>
        ${this.fitsBudget === false ? placeholder : this.#renderImage(previews.get(a)!, fallback)}
      </button>`;
    });
    return tiles.length > 1 ? html`<div class="photos">${tiles}</div>` : tiles;
  }

  #renderImage(uri: string, fallback: unknown = nothing) {
    if (this.#failed.has(uri)) return fallback;
    return this.fitsBudget && isStoredFile(uri) ? keyed(uri, html`<img alt="" ${this.#source(uri)} />`) : nothing;
  }

  #source(uri: string) {
    return storedSource(uri, () => this.#fail(uri));
  }

  #fail(uri: string) {
    this.#failed.add(uri);
    this.#playing.delete(uri);
    this.requestUpdate();
  }

  #view(photos: Attachment[], index: number) {
    this.#failed.clear();
    this.requestUpdate();
    void onDemand(this, (m) => {
      if (this.isConnected) m.showViewer(this, photos, index);
    });
  }

  #renderOther(a: Attachment) {
    if (isUnsent(a)) return voiceSeconds(a) ? renderUnsentVoice(a) : renderUnsentFile(a);
    if (!isStoredFile(a.uri)) return renderLink(a);
    if (/^(audio|video)\//.test(a.mediaType)) return this.#renderPlayer(a);
    return html`<button type="button" class="card file" part="file" title=${t("saveFile", { name: attachmentName(a) })}
      @click=${() => saveFile(this, a)}>${renderFacts("file", a, formatSize(a.sizeBytes))}${icon("download")}</button>`;
  }

  #renderPlayer(a: Attachment) {
    const isVideo = a.mediaType.startsWith("video/");
    const hasFailed = this.#failed.has(a.uri);
    const name = attachmentName(a);
    const row = html`<div class="file">
      ${renderFacts(isVideo ? "video" : "audio", a, hasFailed ? t("playFailed") : formatSize(a.sizeBytes), hasFailed)}
      ${hasFailed ? iconButton("retry", t("retry"), () => this.#play(a)) : nothing}
      ${iconButton("download", t("saveFile", { name }), () => saveFile(this, a))}
    </div>`;
    if (isVideo) return html`<div class="card" part="video">${this.#renderVideo(a)}${row}</div>`;
    if (voiceSeconds(a)) return html`<div class="card" part="voice">${hasFailed ? row : this.#renderVoice(a)}</div>`;
    return html`<div class="card" part="audio">${row}${this.#renderAudio(a)}</div>`;
  }

  /** Like a video, audio is only a button until it plays, and so loads nothing. */
  #renderAudio(a: Attachment) {
    const name = attachmentName(a);
    if (this.#playing.has(a.uri)) {
      return html`<audio controls autoplay aria-label=${name} data-uri=${a.uri} ${this.#source(a.uri)}></audio>`;
    }

    return html`<button type="button" class="listen" aria-label=${t("playFile", { name })} @click=${() => this.#play(a)}
      >${icon("play")}</button>`;
  }

  /** Time runs from left to right in all languages. */
  #renderVoice(a: Attachment) {
    return html`<chat-voice dir="ltr" role="group" aria-label=${t("voiceMessage")} .seconds=${voiceSeconds(a)}
      .onError=${() => this.#fail(a.uri)} .uri=${a.uri} .autoplay=${this.#playing.has(a.uri)}></chat-voice>`;
  }

  /** A video is only a picture until it plays, and so needs no connection. */
  #renderVideo(a: Attachment) {
    const name = attachmentName(a);
    const shape = style({ "--shape": Math.min(Math.max(a.width / a.height || 16 / 9, 1), 2) });
    if (this.#playing.has(a.uri)) {
      return html`<div class="tile" ${shape}>
        <video controls autoplay playsinline aria-label=${name} data-uri=${a.uri} ${this.#source(a.uri)}></video>
      </div>`;
    }

    return html`<button type="button" class="tile" aria-label=${t("playFile", { name })} ${shape}
      @click=${() => this.#play(a)}>
      ${this.#renderImage(a.thumbnailUri)}<span class="cover"><span class="play">${icon("play")}</span></span>
    </button>`;
  }

  async #play({ uri }: Attachment) {
    this.#failed.delete(uri);
    this.#playing.add(uri);
    this.requestUpdate();

    await this.updateComplete;
    const players = [...this.querySelectorAll<HTMLElement>("audio, video")];
    players.find((player) => player.dataset.uri === uri)?.focus({ preventScroll: true });
  }
}
define("chat-attachments", Attachments);

const renderUnsentPhoto = (a: UnsentAttachment, shape: unknown) =>
  html`<div class="tile photo" part="photo" role="img" aria-label=${attachmentName(a)} ${shape}>
    <span class="cover">${icon("image")}</span>${renderPreview(a.upload)}</div>`;

/** A strict content security policy forbids playing a local file. */
const renderUnsentVoice = (a: Attachment) =>
  html`<div class="card" part="voice" role="img" aria-label=${t("voiceMessage")}>
    <chat-voice dir="ltr" inert .seconds=${voiceSeconds(a)}></chat-voice></div>`;

function renderUnsentFile(a: Attachment) {
  const kind = (["audio", "video"] as const).find((kind) => a.mediaType.startsWith(kind)) ?? "file";
  return html`<div class="card file" part="file">${renderFacts(kind, a, formatSize(a.sizeBytes))}</div>`;
}

/** findPreviews returns the photos of a message, each with the URI to show. */
function findPreviews(attachments: readonly Attachment[]) {
  const previews = new Map<Attachment, string>();
  let pixelsLeft = maxPreviewPixels;
  for (const a of attachments) {
    if (isUnsent(a) && showsPreview(a.upload)) previews.set(a, a.uri);
    if (!isStoredFile(a.uri) || !a.mediaType.startsWith("image/")) continue;

    const pixels = a.width * a.height;
    const mayShowOriginal = canShow(a) && a.sizeBytes <= maxPreviewBytes && pixels <= pixelsLeft;
    const original = mayShowOriginal ? a.uri : "";
    const mayMove = a.mediaType === "image/gif" && !matchMedia("(prefers-reduced-motion)").matches;
    const uri = (mayMove && original) || (isStoredFile(a.thumbnailUri) ? a.thumbnailUri : original);

    if (uri === a.uri) pixelsLeft -= pixels;
    if (uri) previews.set(a, uri);
  }
  return previews;
}

/** countPixels returns the most pixels that a message loads without a click. */
function countPixels(attachments: readonly Attachment[]) {
  const previews = findPreviews(attachments);
  let pixels = 0;
  for (const a of attachments) {
    if (previews.get(a) === a.uri) pixels += a.width * a.height;
    else if (isStoredFile(a.thumbnailUri)) pixels += maxThumbnailPixels;
  }
  return pixels;
}

/** fit returns the size of a photo in a message, whatever its sender claims. */
function fit({ width, height }: Attachment): [number, number] {
  if (!width || !height) [width, height] = [320, 240];
  const scale = Math.min(1, maxWidth / width, maxHeight / height);
  return [Math.max(minSide, scale * width), Math.max(minSide, scale * height)];
}

/**
 * renderLink shows a file that is stored elsewhere. It loads nothing, because
 * that server would learn who reads the message. The sender chooses the name,
 * so the row also says where the link leads. An address that could run a script
 * is not a link.
 */
function renderLink(a: Attachment) {
  const url = URL.canParse(a.uri, location.href) && new URL(a.uri, location.href);
  if (!url || !/^https?:$/.test(url.protocol)) {
    return html`<div class="card file" part="file">${renderFacts("file", a, t("linkRejected"))}</div>`;
  }
  if (isLinkPreview(a)) return renderLinkPreview(a, url);

  const host = url.host.length > 26 ? `…${url.host.slice(-25)}` : url.host; // Its end names the owner.
  return html`<a class="card file" part="file" href=${url.href} title=${url.host} target="_blank"
    rel="noopener noreferrer">${renderFacts("link", a, host)}</a>`;
}

const renderFacts = (kind: Icon, a: Attachment, detail: string, isError = false) =>
  html`<span class="kind">${icon(kind)}</span><span class="facts">${renderFileName(a)}
    <small class="ellipsis ${isError ? "error" : ""}"><bdi>${detail}</bdi></small></span>`;
