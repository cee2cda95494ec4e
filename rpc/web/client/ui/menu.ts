import { css, html, nothing, render } from "lit";
import { adopt, frameOf, isComposing } from "./element.ts";
import { icon } from "./icons.ts";

export interface MenuItem {
  label: string;
  run: () => unknown;

  /** Whether the item destroys something. */
  danger?: boolean;

  /** For an item that is one of several choices, whether it is chosen. */
  checked?: boolean;
}

/** separator is the item for a line between groups. */
export const separator = Symbol();

/** MenuItems is the content of a menu. Falsy items are left out. */
export type MenuItems = (MenuItem | typeof separator | false | "" | undefined)[];

const styles = css`
  .popover {
    position: fixed; inset: auto; max-width: calc(100% - 16px); max-height: calc(100% - 16px); margin: 0; padding: 5px;
    border: 1px solid var(--line); border-radius: calc(var(--radius) * 1.5);
    background: var(--raised); color: inherit; box-shadow: var(--shadow);
  }
  .menu { min-width: 190px; }
  .menu hr { margin: 5px 0; border: 0; border-top: 1px solid var(--line); }
  .menu > button {
    display: flex; align-items: center; justify-content: space-between; gap: 14px;
    width: 100%; padding: 6px 11px; border-radius: var(--radius);
  }
  .menu > button:is(:hover, :focus-visible) { background: var(--hover); outline-offset: -2px; }
  .menu > button svg { width: 17px; height: 17px; color: var(--accent); }
  .menu > .danger { color: var(--bad); }
`;

/**
 * openMenu shows a menu beside an element, and returns the menu. top is an
 * optional template above the items. A click on any button closes the menu.
 */
export function openMenu(anchor: HTMLElement, items: MenuItems, top: unknown = nothing): HTMLElement {
  const menu = Object.assign(document.createElement("div"), { className: "menu", role: "menu", part: "menu" });
  render(html`${top}${items.map(renderItem)}`, menu);
  // The menu closes first, so that an item can move the focus.
  menu.addEventListener("click", (e) => (e.target as Element).closest("button") && menu.hidePopover(), true);
  menu.onkeydown = (e) => {
    const step = { ArrowDown: 1, ArrowUp: -1, ArrowRight: 1, ArrowLeft: -1 }[e.key];
    if (isComposing(e) || !step) return;
    const all = [...menu.querySelectorAll("button")];
    all.at((all.indexOf(e.target as HTMLButtonElement) + step) % all.length)!.focus();
    e.preventDefault();
  };
  openPopover(anchor, menu);
  menu.querySelector("button")?.focus({ preventScroll: true });
  return menu;
}

function renderItem(item: MenuItems[number]) {
  if (!item) return nothing;
  if (item === separator) return html`<hr />`;
  const { label, run, danger, checked } = item;
  return html`<button type="button" class=${danger ? "danger" : ""} @click=${() => run()}
    role=${checked === undefined ? "menuitem" : "menuitemradio"} aria-checked=${checked ?? nothing}
    >${label}${checked ? icon("check") : nothing}</button>`;
}

/**
 * openPopover shows an element beside an anchor, above everything else on the
 * page. Escape, a click elsewhere or hidePopover remove it, and return the
 * focus to the anchor.
 */
export function openPopover(anchor: HTMLElement, popover: HTMLElement) {
  const frame = frameOf(anchor);
  adopt(frame, styles);
  popover.classList.add("popover");
  popover.popover = "auto";
  popover.addEventListener("beforetoggle", ({ newState }) => {
    if (newState === "closed" && popover.matches(":focus-within")) anchor.focus({ preventScroll: true });
  });
  popover.addEventListener("toggle", ({ newState }) => newState === "closed" && popover.remove());
  frame.append(popover);
  popover.showPopover();
  place(popover, anchor.getBoundingClientRect());
}

/** place moves a popover below or above a rectangle, inside of the window. */
function place(popover: HTMLElement, r: DOMRect) {
  const { offsetWidth: width, offsetHeight: height } = popover;
  const start = popover.matches(":dir(rtl)") ? r.right - width : r.left;
  const fitsBelow = r.bottom + 4 + height < innerHeight - 8;
  popover.style.left = `${Math.max(8, Math.min(start, innerWidth - width - 8))}px`;
  popover.style.top = `${Math.max(8, fitsBelow ? r.bottom + 4 : r.top - height - 4)}px`;
}
