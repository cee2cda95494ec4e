/** The milliseconds for which a finger must rest. */
const pressTime = 450;

/** A finger that moves further than these pixels does not rest. */
const maxMove = 10;

/**
 * onLongPress calls open when a finger or a pen rests on a descendant of an
 * element. It uses a timer, because iOS fires no event "contextmenu". find
 * receives the path of the event, and returns what open needs, or undefined to
 * leave the press to the browser.
 */
export function onLongPress<T>(element: HTMLElement, find: (path: Element[]) => T | undefined, open: (t: T) => void) {
  element.addEventListener("pointerdown", (down) => {
    if (down.pointerType === "mouse" || !down.isPrimary) return;
    const path = down.composedPath().filter((node) => node instanceof Element);
    // A field has its own menu, and a finger may rest on the slider of a player.
    const found = path[0].matches("input, textarea, select, audio, video") ? undefined : find(path);
    if (found) followPress(down, path[0], () => open(found));
  });
}

function followPress(down: PointerEvent, target: Element, open: () => void) {
  const press = new AbortController();
  const options = { signal: press.signal, capture: true };
  let isLong = false;

  const fire = () => {
    if (!isLong && target.isConnected) open();
    isLong = true;
  };
  const timer = setTimeout(fire, pressTime);
  const stop = () => clearTimeout(timer);

  const stopIfMoved = ({ clientX, clientY }: PointerEvent) => {
    if (Math.hypot(clientX - down.clientX, clientY - down.clientY) > maxMove) stop();
  };
  addEventListener("pointermove", stopIfMoved, options);
  addEventListener("pointerup", stop, options);
  addEventListener("pointercancel", stop, options);

  // Android has its own time for a long press, and its own menu for links.
  const replaceMenu = (e: Event) => {
    e.preventDefault();
    fire();
  };
  addEventListener("contextmenu", replaceMenu, options);

  // The end of the press must not click on a link, or on the new menu.
  const swallow = (e: Event) => {
    if (!isLong) return;
    if (e.cancelable) e.preventDefault();
    if (e.type === "click") e.stopPropagation();
  };
  addEventListener("touchend", swallow, options);
  addEventListener("click", swallow, options);

  // The next input is not part of this press. That includes a second finger.
  const end = () => {
    stop();
    press.abort();
  };
  addEventListener("pointerdown", end, options);
  addEventListener("keydown", end, options);
  // A screen reader clicks without a pointer.
  for (const type of ["touchend", "touchcancel"]) addEventListener(type, () => setTimeout(end), options);
}
