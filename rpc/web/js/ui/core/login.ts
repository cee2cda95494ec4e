// The login of <chat-app> is in localStorage, so that all tabs share it.
import { attempt } from "./storage.ts";

/** The milliseconds for which a tab waits for a call, its own or that of another. */
const maxCallTime = 35_000;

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

/**
 * announceReplacement tells the other tabs to wait while a call replaces the token
 * of a login. The nodes may reject the old token there before this tab has the
 * new one.
 */
export async function announceReplacement({ user, token }: Login, call: () => Promise<unknown>) {
  const announce = () => {
    if (readLogin()?.token === token) writeLogin({ user, token, replacedUntil: Date.now() + maxCallTime });
  };

  announce();
  const timer = setInterval(announce, maxCallTime / 3);
  try {
    await call();
  } finally {
    clearInterval(timer);
  }
}

/** timeToReplacement returns the milliseconds for which a new token may still come. */
export const timeToReplacement = (login: Login) => Math.min((login.replacedUntil ?? 0) - Date.now(), maxCallTime);
