/** Store holds texts of one user on this device. All tabs share them. */
export interface Store extends Pick<Storage, "getItem" | "setItem" | "removeItem"> {
  /** keys returns the keys of all texts. */
  keys(): string[];

  /** clear removes all texts. */
  clear(): void;
}

/**
 * localStore returns the part of localStorage that belongs to a user. If the
 * browser forbids the storage or if it is full, the store loses the texts, and
 * throws no error.
 */
export function localStore(user: string): Store {
  const prefix = `chat ${encodeURIComponent(user)} `;
  const store: Store = {
    getItem: (key) => attempt(() => localStorage.getItem(prefix + key)) ?? null,
    setItem: (key, text) => attempt(() => localStorage.setItem(prefix + key, text)),
    removeItem: (key) => attempt(() => localStorage.removeItem(prefix + key)),
    keys: () =>
      (attempt(() => Object.keys(localStorage)) ?? [])
        .filter((key) => key.startsWith(prefix))
        .map((key) => key.slice(prefix.length)),
    clear: () => store.keys().forEach(store.removeItem),
  };
  return store;
}

function attempt<T>(access: () => T): T | undefined {
  try {
    return access();
  } catch {
    return undefined;
  }
}
