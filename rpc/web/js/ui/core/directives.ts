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
