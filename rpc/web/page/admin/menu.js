import { h } from "./dom.js";

/** separator is the item for a line between groups. */
export const separator = {};

/**
 * openMenu shows a menu beside an element. An item is { label, run, danger },
 * and falsy items are left out.
 */
export function openMenu(anchor, items) {
  const buttons = items.filter(Boolean).map((item) => (item === separator ? h("hr") : createItem(item)));
  const menu = h("div", { className: "menu", role: "menu", popover: "auto" }, ...buttons);
  menu.addEventListener("toggle", (e) => {
    if (e.newState === "open") return;
    if (menu.contains(document.activeElement) || document.activeElement === document.body)
      anchor.focus({ preventScroll: true });
    menu.remove();
  });
  menu.onkeydown = (e) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[e.key];
    if (!step) return;
    const all = [...menu.querySelectorAll("button")];
    all.at((all.indexOf(document.activeElement) + step) % all.length).focus();
    e.preventDefault();
  };
  anchor.closest("main").append(menu);
  menu.showPopover();
  place(menu, anchor.getBoundingClientRect());
  menu.querySelector("button").focus({ preventScroll: true });
}

function createItem({ label, run, danger }) {
  const b = h("button", { type: "button", role: "menuitem", className: danger ? "danger" : "" }, label);
  b.onclick = () => {
    b.parentElement.hidePopover();
    run();
  };
  return b;
}

/** place moves a menu below or above a rectangle, inside of the window. */
function place(menu, r) {
  const { offsetWidth: width, offsetHeight: height } = menu;
  const below = r.bottom + 4 + height < innerHeight - 8;
  menu.style.left = `${Math.max(8, Math.min(r.left, innerWidth - width - 8))}px`;
  menu.style.top = `${Math.max(8, below ? r.bottom + 4 : r.top - height - 4)}px`;
}
