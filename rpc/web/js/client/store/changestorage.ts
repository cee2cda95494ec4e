import type { StoredError } from "../base/errors.ts";
import type { Checkpoint } from "../transport/checkpoint.ts";
import type { Base, Change, Withdrawal } from "./changes.ts";

/** StoredChange is a change that is waiting, or has failed. */
export interface StoredChange {
  id: string; // the operation ID
  time: number; // by the device's clock, so that an abandoned journal can be removed
  change: Change | Withdrawal;

  /** The place in the order of all tabs. It grows even if the clock goes back. */
  order: number;
  checkpoint?: Checkpoint;
  base?: Base;

  /** The read marker that was waiting when the user marked the room as unread. */
  readSeq?: bigint;
  rejection?: StoredError;
}

/** Tombstone says that a change has ended, and whether it was done. */
export type Tombstone = [id: string, isDone: boolean];

/** Journal is what the tabs of a user share. */
export interface Journal {
  changes: StoredChange[];
  ended: Tombstone[];
}

/**
 * The number of tombstones that a journal keeps. A tab that has missed one only
 * repeats an operation, which has no effect, or shows a failure again.
 */
const maxTombstones = 100;

/**
 * merge returns the union of two journals. Tabs that write at the same moment
 * overwrite each other, so only a tombstone removes a change.
 *
 * All tabs must arrive at the same text, or they would never stop writing. So the
 * stored tombstones keep their order. One that a tab still needs goes to the end,
 * where encode does not cut it off, however old its change is.
 */
export function merge(stored: Journal, own: Journal): Journal {
  const all = [...own.changes, ...stored.changes];
  const ids = new Set(all.map((c) => c.id));
  const storedEnded = new Map(stored.ended);
  const unstored = own.ended.filter(([id]) => !storedEnded.has(id));
  const needed = unstored.filter(([id]) => ids.has(id));
  const unneeded = unstored.filter(([id]) => !ids.has(id));
  const ended = new Map([...unneeded, ...storedEnded, ...needed]);

  const changes = new Map<string, StoredChange>();
  for (const c of all) {
    const known = changes.get(c.id);
    if (!ended.has(c.id) && (!known || (c.rejection && !known.rejection))) changes.set(c.id, c);
  }

  return {
    changes: [...changes.values()].sort((a, b) => a.order - b.order || (a.id < b.id ? -1 : 1)),
    ended: [...ended],
  };
}

/** encode returns the text of a journal, without its oldest tombstones. */
export function encode({ changes, ended }: Journal): string {
  const replace = (_: string, value: unknown) => {
    if (typeof value === "bigint") return { bigint: String(value) };
    return value;
  };
  // A setting that is undefined is removed by the change, and JSON would omit it.
  const withFields = (c: StoredChange) =>
    c.change.kind === "settings" ? { ...c, fields: Object.keys(c.change.settings) } : c;
  return JSON.stringify({ changes: changes.map(withFields), ended: ended.slice(-maxTombstones) }, replace);
}

/** decode returns the journal in a text, without the parts that are corrupt. */
export function decode(text?: string | null): Journal {
  try {
    const { changes, ended } = JSON.parse(text!, (_, value) => (value?.bigint ? BigInt(value.bigint) : value));
    return { changes: changes.filter(isValid).map(restoreFields), ended: ended.filter(Array.isArray) };
  } catch {
    return { changes: [], ended: [] };
  }
}

function isValid(c?: StoredChange): boolean {
  if (typeof c?.id !== "string" || typeof c.order !== "number" || typeof c.change?.roomId !== "string") return false;
  return c.change.kind !== "settings" || !!c.change.settings;
}

function restoreFields({ fields, ...c }: StoredChange & { fields?: string[] }): StoredChange {
  if (c.change.kind !== "settings" || !Array.isArray(fields)) return c;
  const removed = Object.fromEntries(fields.map((field) => [field, undefined]));
  return { ...c, change: { ...c.change, settings: { ...removed, ...c.change.settings } } };
}
