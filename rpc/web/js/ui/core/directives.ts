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
 */
export const storedSource = directive(
  class extends Directive {
    shown = "";

    render(_uri: string, _onError?: () => void) {
      return noChange;
    }

    update({ element }: ElementPart, [uri, onError]: [string, (() => void)?]) {
      if (uri !== this.shown) session.client.files.show(element as HTMLImageElement, uri, { onError });
      this.shown = uri;
      return noChange;
    }
  },
);
