import { noChange } from "lit";
import { Directive, directive, type ElementPart } from "lit/directive.js";
import { session } from "./session.ts";

/**
 * style sets CSS properties of an element: `<p ${style({ "--hue": 7 })}>`. A
 * strict content security policy forbids the attribute that styleMap writes.
 */
export const style = directive(
  class extends Directive {
    render(_properties: Record<string, string | number>) {
      return noChange;
    }

    update({ element }: ElementPart, [properties]: [Record<string, string | number>]) {
      for (const name in properties) (element as HTMLElement).style.setProperty(name, String(properties[name]));
      return noChange;
    }
  },
);

/** The limits for the images that the page keeps: their number, and the size of each. */
const maxKeptImages = 200;
const maxKeptPixels = 2_000_000;

/** The images that the page has shown last, by their URLs. */
const keptImages = new Map<string, HTMLImageElement>();

const forgetImages = () => keptImages.clear();

/**
 * A browser must not put a file of the cluster into its cache. But it reuses an
 * image that the page still has, so a return to a room loads nothing again.
 */
function keepImage({ target }: Event) {
  const { src, naturalWidth, naturalHeight } = target as HTMLImageElement;
  if (session.state !== "open" || naturalWidth * naturalHeight > maxKeptPixels) return;

  const image = keptImages.get(src) ?? Object.assign(new Image(), { src });
  keptImages.delete(src);
  keptImages.set(src, image);
  if (keptImages.size > maxKeptImages) keptImages.delete(keptImages.keys().next().value!);
  session.beforeClose.add(forgetImages);
}

/**
 * storedSource shows a file of the cluster in an img, audio or video element:
 * `<img ${storedSource(uri, onError)}>`.
 *
 * If that needs a call, the element first fires the event "source". An ancestor
 * can cancel the event, and call its detail later to load the file.
 */
export const storedSource = directive(
  class extends Directive {
    shown = "";

    render(_uri: string, _onError?: () => void) {
      return noChange;
    }

    update({ element }: ElementPart, [uri, onError]: [string, (() => void)?]) {
      if (uri === this.shown) return noChange;
      this.shown = uri;
      element.addEventListener("load", keepImage);

      const { files } = session.client;
      const load = () => {
        if (uri === this.shown) files.show(element as HTMLImageElement, uri, { onError });
      };
      // A new element has no ancestors yet.
      queueMicrotask(() => {
        const event = new CustomEvent("source", { detail: load, bubbles: true, cancelable: true });
        const mayLoad = files.hasURL(uri) || element.dispatchEvent(event);
        if (mayLoad) load();
      });
      return noChange;
    }
  },
);
