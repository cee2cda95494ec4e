/** A slot stands for all stops of a card, which belongs to the application. */
const stops = "a[href], button, input, select, textarea, summary, audio, video, slot, [tabindex]";

/** The elements that are not currently tab stops, with their own tabindex. */
const skipped = new WeakMap<Element, string | null>();

/**
 * limitTabStops leaves stops of Tab only in the current row of a list, so that
 * the composer is near however many links the history has. The arrow keys reach
 * the other rows. Many elements draw parts of a row, at any time. So call
 * limitTabStops when the user presses Tab, before the browser moves the focus.
 */
export function limitTabStops(rows: Iterable<Element>, current?: Element) {
  for (const row of rows) {
    for (const e of row.querySelectorAll(stops)) {
      if (row === current) restore(e);
      else skip(e);
    }
  }
}

function skip(e: Element) {
  if (skipped.has(e)) return;
  skipped.set(e, e.getAttribute("tabindex"));
  e.setAttribute("tabindex", "-1");
}

function restore(e: Element) {
  const own = skipped.get(e);
  if (own) e.setAttribute("tabindex", own);
  else if (own === null) e.removeAttribute("tabindex");
  skipped.delete(e);
}
