// A logout has to reach the cluster, or a copy of the token would keep working.
// So the token stays in the storage, apart from the login, until a node has ended
// its session. Each page tries that for as long as it is open.
import { Client, retryable, type Options } from "chat-client";
import { readLogouts, writeLogouts } from "./storage.ts";

/** The milliseconds after which a rejected logout is tried again. */
const rejectionDelay = 60_000;

/** The calls of this page, by their tokens. */
const calls = new Map<string, Promise<void>>();

/** planLogout stores a token whose session has to end. */
export const planLogout = (token: string) => writeLogouts([...readLogouts(), token]);

/**
 * endSession returns when the session of a token has ended, or when its logout
 * has been rejected, and continues in the background. It never fails.
 */
export function endSession(options: Options, token: string): Promise<void> {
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
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
}
