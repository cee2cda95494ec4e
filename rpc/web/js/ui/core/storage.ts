// This file has the items of the storage that are readable without a storage key.
// texts.ts has those of a user.

/** Login is the session of a user who has logged in with <chat-app>. */
export interface Login {
  user: string;
  token: string;

  /** The time, as in Date.now, until which a tab may replace the token. */
  replacedUntil?: number;
}

export const loginKey = "chat session";

/** If localStorage rejects the login, it lasts as long as the page. */
let unstoredLogin: Login | undefined;

export function readLogin(): Login | undefined {
  const login = unstoredLogin ?? attempt(() => JSON.parse(localStorage.getItem(loginKey)!));
  return typeof login?.user === "string" && typeof login.token === "string" ? login : undefined;
}

/** writeLogin replaces the login, or removes it. */
export function writeLogin(login?: Login) {
  unstoredLogin = login;
  attempt(() => {
    try {
      if (login) localStorage.setItem(loginKey, JSON.stringify(login));
      unstoredLogin = undefined;
    } finally {
      if (!login || unstoredLogin) localStorage.removeItem(loginKey);
    }
  });
}

const logoutsKey = "chat logouts";

/** The number of logouts that may wait for the network. */
const maxLogouts = 20;

/** readLogouts returns the tokens of the sessions that have yet to be ended. */
export const readLogouts = (): string[] =>
  attempt(() => JSON.parse(localStorage.getItem(logoutsKey)!).filter((t: unknown) => typeof t === "string")) ?? [];

/** writeLogouts replaces the tokens of {@link readLogouts}. */
export function writeLogouts(tokens: string[]) {
  const text = JSON.stringify(tokens.slice(-maxLogouts));
  attempt(() => (tokens.length ? localStorage.setItem(logoutsKey, text) : localStorage.removeItem(logoutsKey)));
}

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
