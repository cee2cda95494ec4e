// This file has the two forms in which localStorage holds the texts of a user:
//
//     chat USER NAME              TEXT
//     chat USER #KEY HIDDENNAME   DAY CIPHERTEXT
//
// Only earlier releases have written the first. In the second, KEY stands
// for the key, so texts with different keys do not replace each other, and DAY is
// that of the last change, counted from 1970.
import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";
import { decrypt, deriveKey, encrypt, hideName } from "./cipher.ts";
import { allKeys, attempt } from "./storage.ts";

/**
 * Texts holds texts on this device, for all tabs. If the browser forbids the
 * storage or if it is full, it loses the texts, and throws no error.
 */
export interface Texts extends Pick<Storage, "getItem" | "setItem" | "removeItem"> {
  /** keys returns the names of all texts. */
  keys(): string[];
}

/** The days after their last change for which texts wait for their user. */
const maxIdleDays = 30;

const today = () => Math.floor(Date.now() / 86_400_000);
const prefixOf = (user: string) => `chat ${encodeURIComponent(user)} `;

/** itemsAt returns the items of localStorage whose keys have a prefix. */
function itemsAt(prefix: string): Texts {
  return {
    getItem: (key) => attempt(() => localStorage.getItem(prefix + key)) ?? null,
    setItem: (key, text) => attempt(() => localStorage.setItem(prefix + key, text)),
    removeItem: (key) => attempt(() => localStorage.removeItem(prefix + key)),
    keys: () => allKeys().flatMap((key) => (key.startsWith(prefix) ? key.slice(prefix.length) : [])),
  };
}

/** plainTexts returns the texts of a user that are not encrypted. */
export function plainTexts(user: string): Texts {
  const items = itemsAt(prefixOf(user));
  return { ...items, keys: () => items.keys().filter((key) => !key.startsWith("#")) };
}

/** encryptedTexts returns the texts of a user that have a storage key. */
export function encryptedTexts(user: string, storageKey: Uint8Array): Texts {
  const items = itemsAt(`${prefixOf(user)}#${hideName(storageKey, "")} `);
  const cipherKey = deriveKey(storageKey, "texts");

  // Each frame of the screen asks for the drafts of all rooms.
  const hiddenNames = new Map<string, string>();
  const known = new Map<string, { item: string; entry?: [name: string, text: string] }>();

  const hide = (name: string) => {
    if (!hiddenNames.has(name)) hiddenNames.set(name, hideName(storageKey, name));
    return hiddenNames.get(name)!;
  };
  const parse = (item: string) => {
    const content = decrypt(cipherKey, base64Decode(item.split(" ")[1]));
    return JSON.parse(new TextDecoder().decode(content));
  };
  const read = (hidden: string) => {
    const item = items.getItem(hidden);
    if (item === null) return void known.delete(hidden);
    if (known.get(hidden)?.item !== item) known.set(hidden, { item, entry: attempt(() => parse(item)) });
    return known.get(hidden)!.entry;
  };

  return {
    getItem: (name) => read(hide(name))?.[1] ?? null,
    setItem(name, text) {
      const content = new TextEncoder().encode(JSON.stringify([name, text]));
      const item = `${today()} ${base64Encode(encrypt(cipherKey, content))}`;
      known.set(hide(name), { item, entry: [name, text] });
      items.setItem(hide(name), item);
    },
    removeItem: (name) => items.removeItem(hide(name)),
    keys: () => items.keys().flatMap((hidden) => read(hidden)?.[0] ?? []),
  };
}

/** listKeysInUse returns the stand-ins for the keys of a user's encrypted texts. */
export function listKeysInUse(user: string): string[] {
  const keys = itemsAt(`${prefixOf(user)}#`).keys();
  return [...new Set(keys.map((key) => key.split(" ")[0]))];
}

/** hasOtherKeys reports whether a user has texts that a storage key cannot decrypt. */
export const hasOtherKeys = (user: string, storageKey?: Uint8Array) =>
  listKeysInUse(user).some((standIn) => !storageKey || standIn !== hideName(storageKey, ""));

/** usersWithTexts returns the users who have texts on this device. */
export function usersWithTexts(): string[] {
  const encoded = new Set(allKeys().flatMap((key) => /^chat (\S+) /.exec(key)?.[1] ?? []));
  return [...encoded].flatMap((user) => attempt(() => decodeURIComponent(user)) ?? []);
}

/** removePlainTexts removes the plain texts of a user. */
export function removePlainTexts(user: string) {
  const texts = plainTexts(user);
  for (const name of texts.keys()) texts.removeItem(name);
}

/** removeTexts removes all texts of a user, or with "" those of all users. */
export function removeTexts(user: string) {
  for (const owner of user ? [user] : usersWithTexts()) {
    const items = itemsAt(prefixOf(owner));
    for (const key of items.keys()) items.removeItem(key);
  }
}

/**
 * removeOldPlainTexts removes the old plain drafts, outboxes and journals of other
 * users. Only a login of their user could encrypt them, and it may never come.
 */
export function removeOldPlainTexts(presentUser: string) {
  const isOld = ({ time }: { time: number }) => Date.now() - time > maxIdleDays * 86_400_000;
  for (const user of usersWithTexts()) {
    if (user === presentUser) continue;

    const texts = plainTexts(user);
    for (const key of texts.keys()) {
      const value = attempt(() => JSON.parse(texts.getItem(key)!));
      if (attempt(() => [value.changes ?? value].flat().every(isOld))) texts.removeItem(key);
    }
  }
}

/**
 * removeAbandonedTexts removes the encrypted texts of users who have not come
 * back, and of accounts that are gone. It keeps those of the present key, and all
 * texts of a present user whose key has not arrived.
 */
export function removeAbandonedTexts(presentKey?: Uint8Array, lockedUser?: string) {
  const present = presentKey && hideName(presentKey, "");
  for (const user of usersWithTexts()) {
    if (user === lockedUser) continue;

    for (const standIn of listKeysInUse(user)) {
      const items = itemsAt(`${prefixOf(user)}#${standIn} `);
      const isRecent = (key: string) => today() - Number.parseInt(items.getItem(key)!, 10) <= maxIdleDays;
      if (standIn === present || items.keys().some(isRecent)) continue;
      for (const key of items.keys()) items.removeItem(key);
    }
  }
}
