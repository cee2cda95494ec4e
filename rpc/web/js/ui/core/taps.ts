// The first tap of a double tap changes the page: a card leaves and the next one
// takes its place, or a dialog opens. The second tap would then hit a control
// that the user has not seen. So a tap that repeats the previous one counts only
// if it hits the same control, and that control still means the same.

/** The longest pause within a double tap, in milliseconds. */
const maxPause = 500;

/** The pixels by which a double tap can drift. */
const maxDrift = { mouse: 8, finger: 24 };

const controls = "a, button, input, textarea, select, label, summary, audio, video, [role=option]";

/**
 * These controls stay the same when their label changes, as "Show more" does. If
 * Lit can reuse one for something else, its value or data-key must say for what.
 */
const keyed = "[value], [data-key], [aria-pressed], [aria-expanded], summary, dialog";

/** Target is a control of the chat. It is empty for text, and for the application's content. */
interface Target {
  control?: HTMLElement;
  meaning?: string;
}

interface Tap extends Target {
  x: number;
  y: number;
  time: number;
}

const roots = new WeakSet<Node>();

/** The last tap on the page, and the tap that the present press repeats. */
let last: Tap | undefined;
let repeated: Tap | undefined;

/**
 * guardTaps applies the rule to the shadow root of a public element. It listens
 * at the window, because one of the two taps may hit the page: the button that
 * opens a popup, or the link behind a dialog.
 */
export function guardTaps(root: ShadowRoot) {
  roots.add(root);
  addEventListener("pointerdown", beginPress, true); // which adds it only once
  addEventListener("pointercancel", cancelPress, true);
  addEventListener("click", endPress, true);
  // The control can also change while the finger is down.
  for (const type of ["mousedown", "pointerup", "mouseup"] as const) addEventListener(type, ignoreIfStray, true);
}

function beginPress(e: PointerEvent) {
  repeated = last && repeats(e, last) ? last : undefined;
  ignoreIfStray(e);
}

function repeats(e: PointerEvent, tap: Tap): boolean {
  const drift = Math.hypot(e.clientX - tap.x, e.clientY - tap.y);
  const isNear = drift <= (e.pointerType === "mouse" ? maxDrift.mouse : maxDrift.finger);
  return isNear && e.button === 0 && e.timeStamp - tap.time < maxPause;
}

function cancelPress() {
  repeated = undefined;
}

function endPress(e: MouseEvent) {
  // The clicks of keys and scripts come without a press.
  if (!e.isTrusted || !e.detail) return;

  // A third tap is still aimed at the first control.
  const target = ignoreIfStray(e) ? repeated : findTarget(e);
  last = { ...target, x: e.clientX, y: e.clientY, time: e.timeStamp };
  repeated = undefined;
}

/** ignoreIfStray stops an event of a second tap that has another target, and reports that. */
function ignoreIfStray(e: MouseEvent): boolean {
  if (!repeated || !e.isTrusted) return false;
  const { control, meaning } = findTarget(e);
  if (control === repeated.control && meaning === repeated.meaning) return false;

  e.stopPropagation();
  // The mouse events move the focus, follow links and submit forms. To cancel a
  // pointer event would suppress them, but not their effects in each browser.
  if (!e.type.startsWith("pointer")) e.preventDefault();
  return true;
}

function findTarget(e: Event): Target {
  const path = e.composedPath().filter((node) => node instanceof HTMLElement);
  // A tap on the backdrop or on the empty part of a dialog may close it.
  const hit = path.find((node) => node.matches(controls)) ?? path[0]?.closest("dialog");
  if (!hit || !roots.has(hit.getRootNode())) return {};

  const control = (hit instanceof HTMLLabelElement && hit.control) || hit;
  return { control, meaning: meaningOf(control) };
}

/**
 * Lit reuses an element for another action, and a row for another item. So
 * meaningOf returns what the user reads on a control and beside it.
 */
function meaningOf(control: HTMLElement): string {
  if (control.matches(keyed)) return control.getAttribute("value") ?? control.dataset.key ?? "";

  const row = control.closest("li") ?? control.parentElement!;
  return JSON.stringify([control.ariaLabel, control.textContent, row.dataset.id ?? row.textContent]);
}
