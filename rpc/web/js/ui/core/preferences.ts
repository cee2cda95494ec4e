// The user's choices for this device, such as the skin tone of emoji. If the
// storage is forbidden or full, a choice lasts as long as the session.
import { session } from "./session.ts";
import type { UserStore } from "./userstore.ts";

const unstored = new WeakMap<UserStore, Map<string, string>>();

/** readPreference returns "" if the user has not made a choice. */
export const readPreference = (name: string): string =>
  unstored.get(session.storage)?.get(name) ?? session.storage?.getItem(name) ?? "";

/** writePreference replaces a choice, or removes it with "". */
export function writePreference(name: string, value: string) {
  const { storage } = session;
  if (value) storage.setItem(name, value);
  else storage.removeItem(name);

  const values = unstored.get(storage) ?? new Map<string, string>();
  const isStored = (storage.getItem(name) ?? "") === value;
  if (isStored) values.delete(name);
  else values.set(name, value);
  unstored.set(storage, values);
}
