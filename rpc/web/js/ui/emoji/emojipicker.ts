import { css, html, nothing } from "lit";
import { ChatElement, define, isTouch } from "../core/element.ts";
import { isComposing } from "../core/input.ts";
import { addRecent, listGroup, listRecent, lookUp, search, setSkinTone, skinTone, type Choice } from "./emojitable.ts";
import { t, type Strings } from "../core/locale.ts";
import { openPopover } from "../widgets/menu.ts";

export { lookUp, search }; // Two lazy modules must not share the table.

const columns = 8;
const maxResults = 160;

/** The titles and signs of the groups of emojidata.ts. */
const categories: [keyof Strings, string][] = [
  ["emojiSmileys", "😀"],
  ["emojiPeople", "👋"],
  ["emojiAnimals", "🐻"],
  ["emojiFood", "🍎"],
  ["emojiPlaces", "🚗"],
  ["emojiActivities", "⚽"],
  ["emojiObjects", "💡"],
  ["emojiSymbols", "🔣"],
  ["emojiFlags", "🏁"],
];

/** showPicker returns what the user chooses, or undefined. */
export function showPicker(anchor: HTMLElement): Promise<string | undefined> {
  return new Promise((resolve) => {
    if (!anchor.isConnected) return resolve(undefined);
    const picker = document.createElement("chat-emoji-picker") as EmojiPicker;
    openPopover(anchor, Object.assign(picker, { resolve, role: "dialog", part: "emoji-picker", tabIndex: -1 }));
    picker.ariaLabel = t("emojiPicker");
  });
}

/**
 * EmojiPicker is a combobox: the focus stays in the field for the search, and
 * the arrow keys move through the grid. An emoji has no label, because screen
 * readers know its name in the language of the user.
 */
class EmojiPicker extends ChatElement {
  static properties = { active: { state: true } };
  declare active: number; // an index of #choices
  declare resolve: (chosen?: string) => void;

  static styles = css`
    chat-emoji-picker.popover {
      width: 336px;
      height: 392px;
      padding: 0;
      overflow: hidden;
      outline: none;
    }
    chat-emoji-picker:popover-open {
      display: flex;
      flex-direction: column;
    }
    chat-emoji-picker .top {
      display: flex;
      gap: 6px;
      padding: 10px 10px 4px;
    }
    chat-emoji-picker .field {
      padding-block: 6px;
    }
    chat-emoji-picker select.field {
      flex: none;
      width: auto;
      padding-inline: 9px;
      appearance: none;
      cursor: pointer;
    }
    chat-emoji-picker .categories {
      display: flex;
      padding-inline: 8px;
      border-bottom: 1px solid var(--line);
    }
    chat-emoji-picker .categories button {
      flex: 1;
      height: 34px;
      border-bottom: 2px solid transparent;
      outline-offset: -2px;
      text-align: center;
    }
    chat-emoji-picker .categories [aria-pressed="true"] {
      border-color: var(--accent);
    }
    chat-emoji-picker .categories [aria-pressed="false"]:not(:hover) span {
      filter: grayscale(1);
      opacity: 0.7;
    }
    chat-emoji-picker .choices {
      flex: 1;
      min-height: 0;
      padding: 0 8px 8px;
      overflow-y: auto;
      overscroll-behavior: contain;
    }
    chat-emoji-picker [role="group"] {
      display: grid;
      grid-template-columns: repeat(${columns}, minmax(0, 1fr));
    }
    chat-emoji-picker .caption {
      grid-column: 1 / -1;
      padding: 8px 4px 2px;
      color: var(--soft);
      font-size: 0.82em;
      font-weight: 600;
    }
    chat-emoji-picker [role="option"] {
      height: 38px;
      overflow: hidden;
      scroll-margin-block: 30px 8px;
      border-radius: var(--radius);
      font-size: 24px;
      line-height: 38px;
      text-align: center;
      white-space: nowrap;
      cursor: pointer;
      -webkit-user-select: none;
      user-select: none;
    }
    chat-emoji-picker [aria-selected="true"] {
      background: var(--tint);
      box-shadow: inset 0 0 0 1px var(--accent);
    }
    chat-emoji-picker .preview {
      flex: none;
      height: 34px;
      padding-inline: 12px;
      border-top: 1px solid var(--line);
      color: var(--soft);
      font-size: 0.87em;
      line-height: 33px;
    }
    @media (pointer: coarse) {
      chat-emoji-picker.popover {
        width: 370px;
      }
      chat-emoji-picker .categories {
        flex: none;
        overflow-x: auto;
        scrollbar-width: none;
      }
      chat-emoji-picker [role="option"] {
        line-height: 44px;
      }
    }
    @media (forced-colors) {
      chat-emoji-picker [aria-selected="true"] {
        outline: 2px solid;
        outline-offset: -2px;
      }
    }
  `;

  #query = "";
  #category = 0;
  #sections: [title: keyof Strings, Choice[]][] = [];
  #choices: Choice[] = [];

  connectedCallback() {
    super.connectedCallback();
    this.#list();
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.resolve();
  }

  protected sessionChanged() {} // A new message does not change the picker.

  protected firstUpdated() {
    // The keyboard of a phone would cover the emoji.
    (isTouch() ? this : this.#field).focus({ preventScroll: true });
  }

  get #field() {
    return this.querySelector("input")!;
  }

  #list() {
    if (this.#query) {
      this.#sections = [["emojiFound", search(this.#query).slice(0, maxResults)]];
    } else {
      this.#sections = [[categories[this.#category][0], listGroup(this.#category)]];
      if (this.#category === 0) this.#sections.unshift(["emojiRecent", listRecent()]);
    }

    this.#choices = this.#sections.flatMap(([, choices]) => choices);
    this.active = 0;
    this.querySelector(".choices")?.scrollTo(0, 0);
    this.requestUpdate();
  }

  protected render() {
    const { shortcode } = this.#choices[this.active] ?? {};

    return html`<div class="top">
        <input class="field" dir="auto" role="combobox" aria-expanded=${this.#choices.length > 0}
          aria-controls="emoji-list" aria-activedescendant=${this.#choices.length ? `emoji-${this.active}` : nothing}
          aria-label=${t("emojiSearch")} placeholder=${t("emojiSearch")} maxlength="100"
          autocomplete="off" autocapitalize="off" spellcheck="false" @input=${this.#type} @keydown=${this.#key} />
        <select class="field" aria-label=${t("skinTone")} title=${t("skinTone")} @change=${this.#changeTone}>
          ${[0, 1, 2, 3, 4, 5].map((n) => html`<option ?selected=${n === skinTone()}>${lookUp("hand", n)}</option>`)}
        </select>
      </div>
      <div class="categories">${categories.map((category, i) => this.#renderCategory(category, i))}</div>
      <div class="choices" id="emoji-list" role=${this.#choices.length ? "listbox" : nothing} tabindex="-1"
        aria-label=${this.#choices.length ? t("emojiPicker") : nothing}
        @click=${this.#click} @pointermove=${this.#point} @mousedown=${(e: Event) => e.preventDefault()}>
        ${this.#choices.length ? this.#renderSections() : nothing}
      </div>
      <div class="preview ellipsis">
        <span role="status">${this.#choices.length ? nothing : t("emojiNotFound")}</span>
        <bdi dir="ltr">${shortcode ? `:${shortcode}:` : nothing}</bdi>
      </div>`;
  }

  #renderCategory([title, sign]: (typeof categories)[number], i: number) {
    const show = () => {
      this.#category = i;
      this.#field.value = "";
      this.#query = "";
      this.#list();
      if (!isTouch()) this.#field.focus();
    };
    return html`<button type="button" title=${t(title)} aria-label=${t(title)}
      aria-pressed=${!this.#query && i === this.#category} @click=${show}><span>${sign}</span></button>`;
  }

  #renderSections() {
    let i = -1; // the index in #choices
    const renderChoice = ({ emoji }: Choice) => {
      i++;
      return html`<div role="option" id="emoji-${i}" aria-selected=${i === this.active}>${emoji}</div>`;
    };

    return this.#sections.map(
      ([title, choices]) =>
        html`<div role="group" aria-label=${t(title)}>
          <div class="caption" aria-hidden="true">${t(title)}</div>${choices.map(renderChoice)}
        </div>`,
    );
  }

  #type() {
    this.#query = this.#field.value.trim();
    this.#list();
  }

  #changeTone(e: Event) {
    setSkinTone((e.target as HTMLSelectElement).selectedIndex);
    this.#list();
  }

  #key(e: KeyboardEvent) {
    if (isComposing(e) || e.shiftKey || e.ctrlKey || e.altKey || e.metaKey) return;

    const right = this.matches(":dir(rtl)") ? -1 : 1;
    const step = { ArrowRight: right, ArrowLeft: -right, ArrowDown: columns, ArrowUp: -columns }[e.key];
    if (e.key === "Enter") {
      e.preventDefault();
      return this.#choose(this.active);
    }

    // At the first emoji, the arrow keys move the caret through the query.
    const isAtEnd = this.#field.selectionStart === this.#field.value.length;
    const movesCaret = step === 1 && !this.active && !isAtEnd;
    if (!step || this.active + step < 0 || movesCaret) return;

    e.preventDefault();
    this.active = Math.max(0, Math.min(this.active + step, this.#choices.length - 1));
    this.querySelector(`#emoji-${this.active}`)?.scrollIntoView({ block: "nearest" });
  }

  #point(e: PointerEvent) {
    if (e.pointerType === "mouse") this.active = indexOf(e) ?? this.active;
  }

  #click(e: MouseEvent) {
    this.#choose(indexOf(e) ?? -1);
  }

  #choose(index: number) {
    const choice = this.#choices[index];
    if (!choice) return;
    addRecent(choice.shortcode);
    this.hidePopover();
    this.resolve(choice.emoji);
  }
}
define("chat-emoji-picker", EmojiPicker);

function indexOf({ target }: Event): number | undefined {
  const { role, id } = target as Element;
  return role === "option" ? Number(id.slice("emoji-".length)) : undefined;
}
