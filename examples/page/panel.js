import { $, iconButton, setText } from "./dom.js";

let onClose = () => {};
const back = iconButton("back", "Back");

/**
 * openPanel shows elements in the column on the right, until the panel is
 * closed or shows something else.
 */
export function openPanel(title, elements, { goBack, whenClosed = () => {} }) {
  closePanel();
  onClose = whenClosed;
  back.hidden = !goBack;
  back.onclick = goBack;
  setText($("#panel h2"), title);
  $("#panel .content").replaceChildren(...elements);
  $("#panel").hidden = false;
  document.body.classList.add("with-panel");
  $("#panel h2").focus({ preventScroll: true });
}

export function closePanel() {
  onClose();
  onClose = () => {};
  if ($("#panel").hidden) return;
  const hadFocus = $("#panel").contains(document.activeElement);
  $("#panel").hidden = true;
  document.body.classList.remove("with-panel");
  if (hadFocus) $("#title").focus({ preventScroll: true });
  $("#panel").dispatchEvent(new Event("close"));
}

$("#panel > header").prepend(back);
$("#panel > header").append(iconButton("close", "Close", closePanel));
$("#panel").addEventListener("keydown", (e) => e.key === "Escape" && closePanel());
