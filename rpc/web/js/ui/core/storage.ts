// This file has the access to the browser's storage, which may be forbidden.

/** OpenPopup describes the popup that the user has left open in this tab. */
export interface OpenPopup {
  user: string;

  /** The attribute room or room-key of the element, or "". */
  home: string;

  /** The conversation that the user has chosen in the list, or "". */
  chosen: string;
}

const popupKey = "chat popup";

export const readPopup = (): OpenPopup | undefined => attempt(() => JSON.parse(sessionStorage.getItem(popupKey)!));

/** writePopup replaces the open popup, or removes it. */
export function writePopup(popup?: OpenPopup) {
  attempt(() =>
    popup ? sessionStorage.setItem(popupKey, JSON.stringify(popup)) : sessionStorage.removeItem(popupKey),
  );
}

const userKey = "chat user";

/** hadUser reports whether anybody was logged in at the last visit. It does not store who. */
export const hadUser = (): boolean => !!attempt(() => localStorage.getItem(userKey));

export function setHadUser(value: boolean) {
  if (value !== hadUser())
    attempt(() => (value ? localStorage.setItem(userKey, "1") : localStorage.removeItem(userKey)));
}

/** allKeys returns the keys of localStorage, including those of the application. */
export const allKeys = () => attempt(() => Object.keys(localStorage)) ?? [];

/** attempt returns undefined if an access to the storage throws an error. */
export function attempt<T>(access: () => T): T | undefined {
  try {
    return access();
  } catch {
    return undefined;
  }
}
