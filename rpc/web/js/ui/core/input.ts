// To the page, each key and each turn of the wheel comes from the public
// element, and not from the field or the list within it. So the page would take
// "/" for its own shortcut, and a dialog would cancel the scrolling, or close
// when the user closes a menu. The rule is that of a native control: an element
// keeps the input that it uses, and passes all other input on.

/** keepInput applies this rule to the shadow root of a public element. */
export function keepInput(root: ShadowRoot) {
  const keep = (types: string[], isUsed: (e: any, path: Element[]) => boolean) => {
    const listener = (e: Event) => {
      // A card is not in the root, but its slot is.
      const path = e.composedPath().filter((n): n is Element => n instanceof Element && root.contains(n));
      if (path.length && isUsed(e, path)) e.stopPropagation();
    };
    for (const type of types) root.addEventListener(type, listener, { passive: true });
  };

  keep(["keydown", "keypress", "keyup"], (e: KeyboardEvent, [from]) =>
    e.key === "Tab" ? hasNextStop(from, e.shiftKey) : isTyped(e, from),
  );
  keep(["wheel", "touchmove"], (_, path) => path.some(canScroll));

  roots.add(root);
  addEventListener("keydown", offerEscape, true); // which adds it only once
  addEventListener("keydown", noteTab, true);
  addEventListener("keyup", noteTab, true);
}

const roots = new WeakSet<Node>();

const isTyped = (e: KeyboardEvent, from: Element) =>
  !e.ctrlKey && !e.metaKey && e.key !== "Escape" && from.matches("input, textarea");

/**
 * passToField moves the focus to a field when the user types or pastes near it,
 * for example after a click on a message. The browser then puts the text into
 * the field. The focused element keeps the keys for which it has a use.
 */
export function passToField(e: KeyboardEvent, field: HTMLElement | null) {
  if (!field || e.defaultPrevented || isComposing(e) || !entersText(e)) return;

  const from = e.target as Element;
  const isOfApplication = from.getRootNode() !== field.getRootNode(); // such as a card
  if (isOfApplication || from.closest(usesKeys)) return;

  field.focus({ preventScroll: true });
  e.stopPropagation(); // the key is not one of the page's shortcuts
}

const usesKeys = "input, textarea, select, audio, video, dialog, [popover], .recorder";

/** entersText excludes the space, which presses a button or scrolls. */
function entersText(e: KeyboardEvent): boolean {
  const isCharacter = /^(\S|Dead)$/u.test(e.key);
  // With Alt, keyboards type characters such as @, but letters are shortcuts.
  if (e.altKey) return isCharacter && !e.metaKey && /\W/.test(e.key);
  if (e.ctrlKey || e.metaKey) return isLetter(e, "v");
  return isCharacter || (e.shiftKey && e.key === "Insert");
}

/**
 * isLetter reports whether a key is a lower-case letter of a shortcut. A keyboard
 * for another script has no such letter, but it has the key.
 */
export const isLetter = (e: KeyboardEvent, letter: string) =>
  e.key > "~" ? e.code === `Key${letter.toUpperCase()}` : e.key.toLowerCase() === letter;

/** hasNextStop reports whether Tab leads to another part of the element. */
function hasNextStop(from: Element, isBackward: boolean): boolean {
  if (from.closest(":modal")) return true;
  const side = isBackward ? Node.DOCUMENT_POSITION_PRECEDING : Node.DOCUMENT_POSITION_FOLLOWING;
  return findStops(from.getRootNode() as ShadowRoot).some((e) => from.compareDocumentPosition(e) & side);
}

const findStops = (root: ShadowRoot) =>
  [...root.querySelectorAll<HTMLElement>("a, :enabled, [tabindex]")].filter(
    (e) => e.tabIndex >= 0 && e.checkVisibility({ visibilityProperty: true }),
  );

/**
 * pressedTab is set while the page handles Tab. A dialog that traps the focus
 * then calls focus() itself: for the key, or when the key has moved the focus
 * to a guard at the edge of the dialog.
 */
export let pressedTab: KeyboardEvent | undefined;

function noteTab(e: KeyboardEvent) {
  pressedTab = e.type === "keydown" && e.key === "Tab" ? e : undefined;
  if (pressedTab) setTimeout(() => (pressedTab = undefined)); // another window may get the keyup
}

/** entryFromBehind returns the last stop of an element during Shift+Tab. */
export const entryFromBehind = (root: ShadowRoot | null) =>
  root && pressedTab?.shiftKey ? findStops(root).at(-1) : undefined;

const canScroll = (e: Element) =>
  (e.scrollHeight > e.clientHeight || e.scrollWidth > e.clientWidth) && /auto/.test(getComputedStyle(e).overflow);

/**
 * Dialogs such as that of Radix capture Escape at the document, before it
 * reaches the element. Only the window comes earlier. From there, offerEscape
 * gives the element a copy of the key, and stops the key if that is used.
 */
function offerEscape(e: KeyboardEvent) {
  const target = e.composedPath()[0] as Node;
  const root = target.getRootNode?.() as ShadowRoot;
  if (e.key !== "Escape" || !roots.has(root)) return;

  const { key, shiftKey, altKey } = e;
  const copy = new KeyboardEvent(e.type, { key, shiftKey, altKey, bubbles: true, cancelable: true });
  if (!isComposing(e)) target.dispatchEvent(copy);
  if (copy.defaultPrevented) e.preventDefault();

  // The browser itself ends a composition, and closes a menu or a dialog.
  if (copy.defaultPrevented || isComposing(e) || root.querySelector(":popover-open, :modal"))
    e.stopImmediatePropagation();
}

/**
 * isComposing reports whether a key belongs to an input method. Safari ends the
 * composition before it reports the key, which then has only the code 229.
 */
export const isComposing = (e: KeyboardEvent) => e.isComposing || e.keyCode === 229;
