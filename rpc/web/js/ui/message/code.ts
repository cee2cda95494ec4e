import { css, html, nothing, type PropertyValues } from "lit";
import { ChatElement, define } from "../core/element.ts";
import type { Run } from "./highlight.ts";
import { iconButton } from "../core/icons.ts";
import { retry } from "../core/lazy.ts";
import { t } from "../core/locale.ts";

const copiedMs = 2000;

/**
 * Code is a block of code with a button that copies it. It gets its colors when
 * it becomes visible. They change no size, so nothing moves.
 */
class Code extends ChatElement {
  static properties = {
    code: { attribute: false },
    label: { attribute: false },
    runs: { state: true },
    isCopied: { state: true },
  };

  static styles = css`
    chat-code {
      position: relative;
      display: block;
      max-width: 60em;
      color: var(--ink);
      border: 1px solid var(--line);
      border-radius: var(--radius);
      background: var(--side);
    }
    chat-code .label {
      padding: 0.7em 44px 0 12px;
      color: var(--soft);
      font-size: 0.77em;
      line-height: 1.2;
    }
    chat-code pre {
      margin: 0;
      padding: 9px 44px 9px 12px;
      overflow-x: auto;
      outline-offset: -2px;
      font: 0.87em / 1.5 var(--mono);
      tab-size: 4;
    }
    chat-code .label + pre {
      padding-top: 5px;
    }
    chat-code code {
      font: inherit;
    }
    chat-code .icon {
      position: absolute;
      top: 4px;
      inset-inline-end: 4px;
      background: var(--side);
    }
    chat-code .icon svg {
      width: 16px;
      height: 16px;
    }
    chat-code .comment {
      color: var(--soft);
    }
    chat-code .keyword {
      color: var(--chat-code-keyword, light-dark(#a1266f, #f594c9));
    }
    chat-code .string {
      color: var(--chat-code-string, light-dark(#17692f, #8fd69c));
    }
    chat-code .number {
      color: var(--chat-code-number, light-dark(#944700, #f3b577));
    }
    chat-code .name {
      color: var(--chat-code-name, light-dark(#1c56b8, #8fbcff));
    }
    chat-code .deletion {
      color: var(--bad);
    }
  `;

  declare code: string;

  /** The text after the opening backticks, which begins with the language. */
  declare label: string;

  declare private runs?: Run[];
  declare private isCopied: boolean;

  /** The code that has been highlighted. A growing block keeps its colors. */
  #colored = "";

  #visibility = new IntersectionObserver((entries) => {
    if (entries.some((e) => e.isIntersecting)) void this.#highlight();
  });

  connectedCallback() {
    super.connectedCallback();
    this.#watch();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#visibility.disconnect();
  }

  protected willUpdate(changed: PropertyValues) {
    if (!changed.has("code") && !changed.has("label")) return;

    if (changed.has("label") || !this.code.startsWith(this.#colored)) {
      this.runs = undefined;
      this.#colored = "";
    }
    this.#watch();
  }

  protected render() {
    const code = this.runs?.map(({ color, text }) => (color ? html`<span class=${color}>${text}</span>` : text));
    return html`${this.label ? html`<div class="label ellipsis">${this.label}</div>` : nothing}
      <pre tabindex="0"><code>${code}${this.code.slice(code ? this.#colored.length : 0)}</code></pre>
      ${iconButton(this.isCopied ? "check" : "copy", t(this.isCopied ? "codeCopied" : "copyCode"), () => this.#copy())}
      ${this.isCopied ? html`<span class="spoken" role="alert">${t("codeCopied")}</span>` : nothing}`;
  }

  #watch() {
    this.#visibility.disconnect();
    const lacksColors = !this.runs || this.#colored !== this.code;
    if (this.label && lacksColors && this.isConnected) this.#visibility.observe(this);
  }

  // Code is readable without colors. If their module does not arrive, the block
  // asks for it again when it next becomes visible.
  async #highlight() {
    const module = await retry(import("./highlight.ts")).catch(() => undefined);
    if (!module) return;
    this.#visibility.disconnect();

    const { code, label } = this;
    const runs = await module.highlight(code, label.split(" ")[0]);
    if (runs && this.code.startsWith(code) && label === this.label) {
      this.runs = runs;
      this.#colored = code;
    }
  }

  async #copy() {
    try {
      await navigator.clipboard.writeText(this.code);
    } catch {
      // Pages without TLS and some frames have no clipboard. If the old command
      // fails too, the code stays selected for the user to copy.
      getSelection()?.selectAllChildren(this.querySelector("code")!);
      if (!document.execCommand("copy")) return;
    }

    this.isCopied = true;
    setTimeout(() => (this.isCopied = false), copiedMs);
  }
}
define("chat-code", Code);
