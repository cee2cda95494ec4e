import { reason, type Client, type Mirror } from "chat-client";
import { session } from "./session.ts";

/** The result of hasDirectory for each session that has asked. */
const results = new WeakMap<Mirror, boolean | undefined>();

/**
 * hasDirectory reports whether the user can list people or rooms without knowing
 * their names. That depends on the options of the nodes, the account and the
 * Authorizer, so the first call tries it. The result is undefined until the
 * response arrives, and the elements are then drawn again.
 */
export function hasDirectory(): boolean | undefined {
  const { client, mirror } = session;
  if (!results.has(mirror)) void load(client, mirror);
  return results.get(mirror);
}

async function load(client: Client, mirror: Mirror) {
  results.set(mirror, undefined);

  // An outage must not hide the directory for the rest of the session.
  const result = await listsAnything(client).catch(() => true);
  results.set(mirror, result);
  session.notify();
}

/** A directory is never empty, because it has the user's own account. */
async function listsAnything(client: Client): Promise<boolean> {
  const people = await client.accounts.listAccounts({ pageSize: 1 }).catch(ignoreRejection);
  if (people?.accounts.length || people?.nextPageToken) return true;

  const rooms = await client.rooms.searchRooms({ pageSize: 1 }).catch(ignoreRejection);
  return !!(rooms?.rooms.length || rooms?.nextPageToken);
}

/**
 * toPattern turns what a user has typed into a pattern of names. Users copy
 * names as the elements show them: "#team", "@bob" or "Bob Lee @bob".
 */
export const toPattern = (text: string) =>
  text
    .replace(/\p{Bidi_Control}/gu, "")
    .trim()
    .replace(/^#(?=\S)|(?<=^|\s)[@＠](?=\S)/g, "");

/** The application may forbid the search for users, or for rooms. */
export function ignoreRejection(err: unknown): undefined {
  if (!["NOT_ALLOWED", "PERMISSION_DENIED"].includes(reason(err))) throw err;
}
