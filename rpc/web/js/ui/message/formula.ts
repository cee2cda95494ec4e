import { css, html, type PropertyValues } from "lit";
import { adopt, ChatElement, define } from "../core/element.ts";
import { retry } from "../core/lazy.ts";

/**
 * Formula shows TeX as MathML when it becomes visible. Until then, and if the
 * TeX is wrong, it shows the text as it was written.
 */
class Formula extends ChatElement {
  static properties = { tex: { attribute: false }, typed: { attribute: false }, math: { state: true } };

  static styles = css`
    chat-formula {
      display: inline-block;
      max-width: 100%;
      max-height: 30em;
      overflow: clip;
      vertical-align: middle;
    }
    chat-formula[block] {
      display: block;
      padding-block: 0.3em;
      overflow: auto hidden;
      outline-offset: -2px;
    }
  `;

  declare tex: string;
  declare typed: string;
  declare private math?: Element;

  #visibility = new IntersectionObserver((entries) => {
    if (entries.some((e) => e.isIntersecting)) void this.#convert();
  });

  connectedCallback() {
    super.connectedCallback();
    if (!this.math) this.#visibility.observe(this);
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#visibility.disconnect();
  }

  protected sessionChanged() {}

  protected willUpdate(changed: PropertyValues) {
    if (!changed.has("tex") || !this.hasUpdated) return;
    this.math = undefined;
    this.#visibility.disconnect();
    this.#visibility.observe(this);
  }

  protected render() {
    return html`${this.math ?? this.typed}`;
  }

  // If the module does not arrive, the formula asks for it again when it next
  // becomes visible.
  async #convert() {
    const module = await retry(import("./mathml.ts")).catch(() => undefined);
    if (!module) return;
    this.#visibility.disconnect();

    // One formula in each task leaves the page time for its user.
    queue = queue.then(() => new Promise((resolve) => setTimeout(resolve)));
    await queue;
    if (!this.isConnected) return;

    adopt(this, module.styles);
    this.math = module.toMathML(this.tex, this.hasAttribute("block"));
  }
}
define("chat-formula", Formula);

let queue: Promise<unknown> = Promise.resolve();
