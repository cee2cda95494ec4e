// A logout has to reach the cluster, or a copy of the token would keep working.
// So the token stays in a journal until a node has ended its session. That journal
// is not encrypted, because nobody is logged in to get its key.
import { Client, Journal, retryable, type Item, type Options } from "chat-client";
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

/** The ID of a logout is its token. */
let journal: Journal<Item> | undefined;
let options: Options = {};

/** The logouts that this page has begun, by their tokens. */
const begun = new Map<string, { removal: Promise<unknown>; onResponse: () => void }>();

/**
 * beginLogout removes the push token, and ends the session of a stored login with
 * a token. It has changed the storage when it returns its promise, which never fails.
 */
export async function beginLogout(o: Options, token?: string, pushToken?: string) {
  const removed = removePushTokens(() => new Client(token ? { ...o, token } : o), pushToken);
  if (!token) return removed;

  // The removal needs the session.
  const removal = Promise.race([removed, sleep(removalTimeout)]);
  const response = new Promise<void>((onResponse) => begun.set(token, { removal, onResponse }));
  writeLogin(); // which makes room for the token in a full storage
  resumeLogouts(o);
  journal!.add({ id: token });

  await removal;
  await Promise.race([response, sleep(logoutTimeout)]);
}

/** resumeLogouts ends the sessions that earlier pages could not end. */
export function resumeLogouts(o: Options) {
  options = o;
  journal ??= new Journal<Item>({
    storage: attempt(() => localStorage),
    prefix: "chat logout:",
    signal: new AbortController().signal,
    laneOf: ({ id }) => id,
    run: logOut,
    isOpen: async () => true, // A page may clear its storage at a logout, and a second call is harmless.
    earlier: { "chat logouts": (tokens: string[]) => tokens.map((id) => ({ id, time: 0 })) },
    onChange() {},
  });
  journal.adopt();
}

async function logOut({ id: token }: Item) {
  const own = begun.get(token);
  await own?.removal;
  try {
    await new Client({ ...options, user: "", token }).logout();
    journal!.remove(token);
    begun.delete(token);
    own?.onResponse();
  } catch (err) {
    if (retryable(err)) throw err;

    // A proxy or the application may reject the call although the session lasts.
    own?.onResponse();
    await sleep(rejectionDelay);
  }
}
