import { isTouch } from "./element.ts";

/**
 * hasAttention reports whether the user attends to the page: it is visible, and
 * its window has the focus. Only such a page marks anything as read, or
 * suppresses an alert.
 */
export const hasAttention = () => !document.hidden && hasFocus();

/** A frame lacks the focus until a click into it, so the top page decides. */
function hasFocus(): boolean {
  try {
    return window.top!.document.hasFocus();
  } catch {
    // A page of another origin does not reveal its focus, so the frame needs
    // that click. A phone shows only one window, and needs none.
    return document.hasFocus() || isTouch();
  }
}
