import { css } from "lit";
import { adopt, frameOf } from "../core/element.ts";
import { createMenu, type MenuItems } from "./menu.ts";

const styles = css`
  .sheet {
    width: 100%;
    max-width: 480px;
    max-height: 85%;
    margin-bottom: 0;
    padding: 0;
    overscroll-behavior: contain;
    border: 0;
    border-radius: calc(var(--radius) * 2) calc(var(--radius) * 2) 0 0;
    background: var(--raised);
    color: inherit;
    box-shadow: var(--shadow);
    animation: slide 0.15s ease-out;
    -webkit-user-select: none;
    user-select: none;
  }
  @keyframes slide {
    from {
      opacity: 0;
      translate: 0 40px;
    }
  }
  .sheet::backdrop {
    background: #0006;
  }
  .sheet > p {
    padding: 14px 17px 4px;
    color: var(--soft);
    font-size: 0.87em;
  }
  .sheet > .menu {
    padding: 6px 6px max(10px, env(safe-area-inset-bottom));
    outline: none;
  }
  .sheet > .menu > button {
    max-width: none;
  }
`;

/**
 * openSheet shows a menu at the bottom of the screen, below a title. Unlike a
 * popover, it stays open when the finger that has opened it leaves the screen,
 * and a tap beside it activates nothing else.
 */
export function openSheet(from: HTMLElement, title: string, items: MenuItems, top: unknown) {
  const sheet = Object.assign(document.createElement("dialog"), { className: "sheet", ariaLabel: title });
  const heading = Object.assign(document.createElement("p"), { className: "ellipsis", dir: "auto" });
  const menu = createMenu(from, items, top, () => sheet.close());
  heading.textContent = title;
  sheet.append(heading, Object.assign(menu, { tabIndex: -1, autofocus: true }));

  sheet.onclose = () => sheet.remove();
  sheet.onclick = ({ target }) => {
    if (target === sheet) sheet.close(); // which stands for its backdrop
  };

  adopt(from, styles);
  frameOf(from).append(sheet);
  sheet.showModal();
}
