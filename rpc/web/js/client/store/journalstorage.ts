/**
 * MirrorStorage is where a mirror keeps what the cluster does not have yet.
 * localStorage fits. Another storage needs the method keys, which returns the
 * names of all its items.
 */
export type MirrorStorage = Pick<Storage, "getItem" | "setItem" | "removeItem"> &
  (Pick<Storage, "key" | "length"> | { keys(): Iterable<string> });

/** listNames returns the names of all items of a storage. */
export function listNames(storage: MirrorStorage): string[] {
  const { keys, length } = storage as { keys?: unknown; length: number };
  if (typeof keys === "function") return [...keys.call(storage)];
  return Array.from({ length }, (_, i) => (storage as Storage).key(i) ?? "");
}

/** checkStorage throws an error for a storage that would lose what it gets. */
export function checkStorage(storage: MirrorStorage) {
  const has = (method: string) => typeof (storage as Storage)[method] === "function";
  if (has("removeItem") && (has("keys") || has("key"))) return;
  throw new TypeError("the storage cannot list or remove its items; give it the methods keys and removeItem");
}

/** encode returns JSON in which a bigint stays one. */
export const encode = (value: unknown): string =>
  JSON.stringify(value, (_, v) => (typeof v === "bigint" ? { bigint: String(v) } : v));

/** decode reverses encode. It throws an error for a text that is not JSON. */
export const decode = <T>(text: string): T => JSON.parse(text, (_, v) => (v?.bigint ? BigInt(v.bigint) : v));

/** attempt returns undefined if the storage is full or forbidden, or an item is corrupt. */
export function attempt<T>(access: () => T): T | undefined {
  try {
    return access();
  } catch {
    return undefined;
  }
}
