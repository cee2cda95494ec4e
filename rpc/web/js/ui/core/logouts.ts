// A logout has to reach the cluster, or a copy of the token would keep working.
// So the token stays in the storage, apart from the login, until a node has ended
// its session. Each page tries that for as long as it is open.
import { Client, retryable, type Options } from "chat-client";
import { sleep } from "./delays.ts";
import { writeLogin } from "./login.ts";
import { removePushTokens } from "./push.ts";
import { attempt } from "./storage.ts";

/** The milliseconds after which a logout continues in the background. */
const logoutTimeout = 3000;

/** The milliseconds for which a logout waits for the removal of a push token. */
const removalTimeout = 3000;

/** The milliseconds after which a rejected logout is tried again. */
const rejectionDelay = 60_000;

/** The calls of this page, by their tokens. */
const calls = new Map<string, Promise<void>>();

/**
 * beginLogout removes the push token, and ends the session of a stored login with
 * a token. It has changed the storage when it returns its promise, which never fails.
 */
export async function beginLogout(options: Options, token?: string, pushToken?: string) {
  const removal = removePushTokens(() => new Client(token ? { ...options, token } : options), pushToken);
  if (!token) return removal;

  writeLogin(); // which makes room for the token in a full storage
  writeLogouts([...readLogouts(), token]);

  // The removal needs the session.
  await Promise.race([removal, sleep(removalTimeout)]);
  await Promise.race([endSession(options, token), sleep(logoutTimeout)]);
}

/**
 * endSession returns when the session of a token has ended, or when its logout
 * has been rejected, and continues in the background. It never fails.
 */
function endSession(options: Options, token: string): Promise<void> {
  if (!calls.has(token)) calls.set(token, logOut(options, token));
  return calls.get(token)!;
}

/** resumeLogouts ends the sessions that earlier pages could not end. */
export function resumeLogouts(options: Options) {
  for (const token of readLogouts()) void endSession(options, token);
}

async function logOut(options: Options, token: string): Promise<void> {
  for (;;) {
    try {
      await new Client({ ...options, user: "", token }).logout();
      return writeLogouts(readLogouts().filter((other) => other !== token));
    } catch (err) {
      // A proxy or the application may reject the call although the session lasts.
      if (!retryable(err)) return void setTimeout(() => logOut(options, token), rejectionDelay);
      await sleep(1000);
    }
  }
}

const logoutsKey = "chat logouts";

/** The number of logouts that may wait for the network. */
const maxLogouts = 20;

/** readLogouts returns the tokens of the sessions that have yet to be ended. */
const readLogouts = (): string[] =>
  attempt(() => JSON.parse(localStorage.getItem(logoutsKey)!).filter((t: unknown) => typeof t === "string")) ?? [];

/** writeLogouts replaces the tokens of {@link readLogouts}. */
function writeLogouts(tokens: string[]) {
  const text = JSON.stringify(tokens.slice(-maxLogouts));
  attempt(() => (tokens.length ? localStorage.setItem(logoutsKey, text) : localStorage.removeItem(logoutsKey)));
}
