import { isStoredFile, type Attachment } from "chat-client";
import { css, html, nothing } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { storedSource } from "../core/directives.ts";
import { ChatElement, define, frameOf } from "../core/element.ts";
import { isComposing } from "../core/input.ts";
import { attachmentName, renderFileName, saveFile } from "./file.ts";
import { icon, iconButton } from "../core/icons.ts";
import { formatSize, t } from "../core/locale.ts";

/** A finger that moves this many pixels sideways turns to another photo. */
const swipeDistance = 50;

/** showViewer shows one of the photos of a message in the whole window. */
export function showViewer(from: Element, photos: readonly Attachment[], index: number) {
  const frame = frameOf(from);
  if (frame.querySelector("chat-viewer")) return; // after a double click
  const place = from.closest("chat-timeline, chat-panel") ?? from;
  frame.append(Object.assign(document.createElement("chat-viewer"), { photos, index, place }));
}

class Viewer extends ChatElement {
  static properties = { index: { state: true }, status: { state: true }, isZoomed: { state: true } };
  declare photos: readonly Attachment[];

  /** The list that has the photos. The viewer closes when that leaves the screen. */
  declare place: Element;
  declare index: number;
  declare status: "loading" | "shown" | "failed";
  declare isZoomed: boolean;

  static styles = css`
    chat-viewer dialog[open] {
      display: flex;
      flex-direction: column;
      width: 100%;
      max-width: none;
      height: 100%;
      max-height: none;
      margin: 0;
      padding: 0;
      border: 0;
      color-scheme: dark;
      background: var(--paper);
      color: var(--ink);
    }
    chat-viewer .bar {
      display: flex;
      align-items: center;
      gap: 4px;
      padding: 8px;
      padding-inline-start: 16px;
    }
    chat-viewer .about {
      display: grid;
      flex: 1;
      grid-template-columns: minmax(0, 1fr);
      min-width: 0;
    }
    chat-viewer .about small {
      display: flex;
      gap: 12px;
      color: var(--soft);
    }
    chat-viewer .icon {
      padding: 11px;
    }
    chat-viewer .icon[aria-pressed="true"] {
      background: var(--hover);
      color: var(--ink);
    }
    chat-viewer .stage {
      position: relative;
      display: flex;
      flex: 1;
      min-height: 0;
      overflow: auto;
      overscroll-behavior: contain;
      outline: none;
      -webkit-user-select: none;
      user-select: none;
    }
    chat-viewer .zoomed:focus-visible {
      outline: 2px solid var(--accent);
      outline-offset: -2px;
    }
    chat-viewer img {
      position: relative;
      flex: none;
      max-width: 100%;
      max-height: 100%;
      margin: auto;
      cursor: zoom-in;
    }
    chat-viewer .zoomed img {
      max-width: none;
      max-height: none;
      cursor: zoom-out;
    }
    chat-viewer .preview {
      position: absolute;
      width: 100%;
      height: 100%;
      object-fit: contain;
    }
    chat-viewer .turn > .icon {
      position: absolute;
      top: 50%;
      inset-inline-start: 12px;
      border: 1px solid var(--line);
      border-radius: 50%;
      background: var(--raised);
      color: var(--ink);
    }
    chat-viewer .turn > .icon + .icon {
      inset-inline: auto 12px;
    }
    chat-viewer .notice {
      position: absolute;
      inset: auto 12px 16px;
      display: flex;
      align-items: center;
      gap: 12px;
      width: fit-content;
      margin: auto;
      padding: 8px 14px;
      border-radius: var(--radius);
      background: var(--raised);
    }
    chat-viewer .notice:empty {
      padding: 0;
    }
    chat-viewer .notice .button {
      flex: none;
    }
  `;

  #touch?: Touch;
  #placeObserver = new ResizeObserver(() => {
    if (!this.place.getClientRects().length) this.#dialog.close();
  });

  constructor() {
    super();
    this.status = "loading";
  }

  get #dialog() {
    return this.querySelector("dialog")!;
  }

  protected firstUpdated() {
    this.#dialog.showModal();
    this.#placeObserver.observe(this.place);
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#placeObserver.disconnect();
  }

  protected render() {
    const a = this.photos[this.index];
    const name = attachmentName(a);
    const count = this.photos.length;

    return html`<dialog part="viewer" aria-label=${name} @close=${() => this.remove()} @keydown=${this.#key}>
      <div class="bar">
        <div class="about" aria-live="polite" aria-atomic="true">
          ${renderFileName(a)}
          <small>
            ${count > 1 ? html`<bdi>${t("photoNumber", { number: this.index + 1, count })}</bdi>` : nothing}
            <bdi>${formatSize(a.sizeBytes)}</bdi>
          </small>
        </div>
        <button type="button" class="icon" title=${t("zoomPhoto")} aria-label=${t("zoomPhoto")}
          aria-pressed=${!!this.isZoomed} @click=${() => this.#zoom()}>${icon("search")}</button>
        ${iconButton("download", t("saveFile", { name }), () => saveFile(this, a))}
        ${iconButton("close", t("close"), () => this.#dialog.close())}
      </div>
      <div class="stage ${this.isZoomed ? "zoomed" : ""}" tabindex=${this.isZoomed ? 0 : -1} autofocus
        @click=${this.#click} @touchstart=${this.#startTouch} @touchend=${this.#endTouch}>
        ${keyed(this.index, this.#renderPhoto(a))}
      </div>
      <div class="turn" ?hidden=${count < 2}>
        ${iconButton("back", t("previousPhoto"), () => this.#turn(-1))}
        ${iconButton("forward", t("nextPhoto"), () => this.#turn(1))}
      </div>
      <div class="notice" role="status">${this.#renderNotice()}</div>
    </dialog>`;
  }

  /** The thumbnail also stands for a format that the browser cannot show. */
  #renderPhoto(a: Attachment) {
    const { index } = this;
    const report = (status: Viewer["status"]) => () => {
      if (index === this.index) this.status = status;
    };

    const preview = html`<img class="preview" alt="" ${storedSource(a.thumbnailUri)} />`;
    const photo = html`<img class="original" alt=${attachmentName(a)} ?hidden=${this.status !== "shown"}
      @load=${report("shown")} ${storedSource(a.uri, report("failed"))} />`;
    const needsPreview = this.status !== "shown" && isStoredFile(a.thumbnailUri);
    return html`${needsPreview ? preview : nothing}${this.status === "failed" ? nothing : photo}`;
  }

  #renderNotice() {
    if (this.status !== "failed") return this.status === "loading" ? t("loading") : nothing;
    const retry = () => {
      this.status = "loading";
      this.#stage.focus();
    };
    return html`${t("viewerFailed")}<button type="button" class="button" @click=${retry}>${t("retry")}</button>`;
  }

  get #stage() {
    return this.querySelector<HTMLElement>(".stage")!;
  }

  #turn(step: number) {
    if (this.photos.length < 2) return;
    if (this.status === "failed") this.#stage.focus(); // Its button disappears.
    this.index = (this.index + step + this.photos.length) % this.photos.length;
    this.status = "loading";
    this.isZoomed = false;
  }

  /** #turnTo turns to the photo on the right for 1, or on the left for -1. */
  #turnTo(side: number) {
    this.#turn(this.matches(":dir(rtl)") ? -side : side);
  }

  /** #zoom keeps a point of the photo in view, given as parts of its size. */
  async #zoom(x = 0.5, y = 0.5) {
    this.isZoomed = !this.isZoomed && this.status === "shown";
    await this.updateComplete;

    const stage = this.#stage;
    const left = (this.matches(":dir(rtl)") ? x - 1 : x) * (stage.scrollWidth - stage.clientWidth);
    stage.scrollTo(left, y * (stage.scrollHeight - stage.clientHeight));
    if (this.isZoomed) stage.focus(); // The arrow keys then scroll.
  }

  #click(e: MouseEvent) {
    const target = e.target as HTMLElement;
    if (target === this.#stage) this.#dialog.close();
    else void this.#zoom(e.offsetX / target.offsetWidth, e.offsetY / target.offsetHeight);
  }

  #key(e: KeyboardEvent) {
    if (isComposing(e)) return;
    e.stopPropagation(); // The page behind the viewer has its own keys.
    const side = { ArrowLeft: -1, ArrowRight: 1 }[e.key];
    if (side && !this.isZoomed && !e.altKey && !e.metaKey) this.#turnTo(side);
  }

  #startTouch({ touches }: TouchEvent) {
    // With a zoom, a finger moves the photo.
    const mayTurn = touches.length === 1 && !this.isZoomed && (visualViewport?.scale ?? 1) < 1.05;
    this.#touch = mayTurn ? touches[0] : undefined;
  }

  #endTouch({ changedTouches: [end] }: TouchEvent) {
    if (!this.#touch) return;
    const [x, y] = [this.#touch.clientX - end.clientX, this.#touch.clientY - end.clientY];
    if (Math.abs(x) > Math.max(swipeDistance, Math.abs(y))) this.#turnTo(Math.sign(x));
  }
}
define("chat-viewer", Viewer);
