import { css, html, nothing, render } from "lit";
import { adopt, frameOf } from "../core/element.ts";
import { isComposing } from "../core/input.ts";
import { icon, type Icon } from "../core/icons.ts";
import { showProgress } from "./progress.ts";

/**
 * MenuItem is an action in a menu. A note shows that a promise of run is
 * pending. If run fails, a dialog says why.
 */
export interface MenuItem {
  label: string;
  run: () => unknown;
  icon?: Icon;

  /** The note that confirms the action, if the user cannot see its result. */
  done?: string;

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
    position: fixed;
    inset: auto;
    max-width: calc(100% - 16px);
    margin: 0;
    padding: 5px;
    max-height: calc(var(--visible-height) - 16px);
    border: 1px solid var(--line);
    border-radius: calc(var(--radius) * 1.5);
    background: var(--raised);
    color: inherit;
    box-shadow: var(--shadow);
  }
  .menu {
    min-width: 190px;
  }
  .menu hr {
    margin: 5px 0;
    border: 0;
    border-top: 1px solid var(--line);
  }
  .menu > button {
    display: flex;
    align-items: center;
    gap: 10px;
    width: 100%;
    max-width: 320px;
    padding: 6px 11px;
    border-radius: var(--radius);
    overflow-wrap: anywhere;
  }
  .menu > button:is(:active, :focus-visible) {
    background: var(--hover);
    outline-offset: -2px;
  }
  @media (hover) {
    .menu > button:hover {
      background: var(--hover);
    }
  }
  .menu > button svg {
    width: 17px;
    height: 17px;
    color: var(--soft);
  }
  .menu > [aria-checked="true"] svg:last-child {
    margin-inline-start: auto;
    color: var(--accent);
  }
  .menu > .danger,
  .menu > .danger svg {
    color: var(--bad);
  }
`;

/**
 * openMenu shows a menu beside an element. top is an optional template above
 * the items. A click on any button closes the menu.
 */
export function openMenu(anchor: HTMLElement, items: MenuItems, top: unknown = nothing) {
  const menu = createMenu(anchor, items, top, () => menu.hidePopover());
  openPopover(anchor, menu);
  menu.querySelector("button")?.focus({ preventScroll: true });
}

/** createMenu returns the element of a menu, which calls close when it is done. */
export function createMenu(anchor: HTMLElement, items: MenuItems, top: unknown, close: () => void): HTMLElement {
  const menu = Object.assign(document.createElement("div"), { className: "menu", role: "menu", part: "menu" });
  const root = anchor.getRootNode();
  menu.ariaLabel = anchor.ariaLabel;
  render(html`${top}${items.map((item) => renderItem(root, item))}`, menu);

  // The menu closes first, so that an item can move the focus.
  const closeAfterButton = (e: Event) => {
    if ((e.target as Element).closest("button")) close();
  };
  menu.addEventListener("click", closeAfterButton, true);

  menu.onkeydown = (e) => {
    if (isComposing(e)) return;
    // Tab continues from the anchor, to which the focus returns.
    if (e.key === "Tab") return close();
    const next = findButton([...menu.querySelectorAll("button")], e);
    if (!next) return;
    next.focus();
    e.preventDefault();
  };

  adopt(root, styles);
  return menu;
}

/**
 * findButton returns the button to which a key moves the focus. A letter moves
 * it to the next button that begins with this letter.
 */
function findButton(all: HTMLElement[], { key, target, ctrlKey, metaKey }: KeyboardEvent) {
  const at = all.indexOf(target as HTMLElement);
  const ahead = all[at]?.matches(":dir(rtl)") ? -1 : 1;
  const step = { ArrowDown: 1, ArrowUp: -1, ArrowRight: ahead, ArrowLeft: -ahead, Home: -at, End: -at - 1 }[key];
  if (step !== undefined) return all.at((at + step) % all.length);

  if (key.length > 1 || ctrlKey || metaKey) return undefined;
  return [...all.slice(at + 1), ...all].find((b) => b.innerText.trim().toLowerCase().startsWith(key.toLowerCase()));
}

function renderItem(root: Node, item: MenuItems[number]) {
  if (!item) return nothing;
  if (item === separator) return html`<hr />`;
  const { label, run, done, danger, checked } = item;
  const click = () => showProgress(root, (async () => run())(), done);
  return html`<button type="button" class=${danger ? "danger" : ""} @click=${click}
    role=${checked === undefined ? "menuitem" : "menuitemradio"} aria-checked=${checked ?? nothing}
    >${item.icon ? icon(item.icon) : nothing}${label}${checked ? icon("check") : nothing}</button>`;
}

/**
 * openPopover shows an element beside an anchor, above everything else on the
 * page. Escape, a click elsewhere, a second click on the anchor or hidePopover
 * remove it, and return the focus to the anchor.
 */
export function openPopover(anchor: HTMLElement, popover: HTMLElement) {
  const frame = frameOf(anchor);
  const button = anchor instanceof HTMLButtonElement ? anchor : undefined;
  const isSecondClick = button?.popoverTargetElement;

  adopt(frame, styles);
  popover.classList.add("popover");
  popover.popover = "auto";

  popover.addEventListener("beforetoggle", ({ newState }) => {
    if (newState === "open") return;
    if (button) button.popoverTargetElement = null;
    if (popover.matches(":focus-within")) anchor.focus({ preventScroll: true });
  });
  popover.addEventListener("toggle", ({ newState }) => {
    if (newState === "closed") popover.remove();
  });
  document.addEventListener("pointerdown", allowDismissal);

  frame.append(popover);
  popover.showPopover();
  if (isSecondClick) return popover.hidePopover();

  // The browser now calls the button expanded. And a press on the button no
  // longer closes the popover, which the click would then open again.
  if (button) Object.assign(button, { popoverTargetAction: "show", popoverTargetElement: popover });
  place(popover, anchor.getBoundingClientRect());
}

/**
 * Before iOS 18.3, a tap elsewhere closes a popover only if the page listens
 * for pointer events. See https://webkit.org/b/267688.
 */
const allowDismissal = () => {};

/** place moves a popover below or above a rectangle, inside of the window. */
function place(popover: HTMLElement, r: DOMRect) {
  const { offsetWidth: width, offsetHeight: height } = popover;
  const start = popover.matches(":dir(rtl)") ? r.right - width : r.left;
  const fitsBelow = r.bottom + 4 + height < innerHeight - 8;
  popover.style.left = `${Math.max(8, Math.min(start, innerWidth - width - 8))}px`;

  // The keyboard of a phone can open later, for a field in the popover.
  const top = fitsBelow ? r.bottom + 4 : r.top - height - 4;
  const lowest = `var(--visible-top) + var(--visible-height) - ${height + 8}px`;
  popover.style.top = `clamp(var(--visible-top) + 8px, ${top}px, ${lowest})`;
}
