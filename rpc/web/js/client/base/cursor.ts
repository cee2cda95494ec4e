// A cursor has the form CLUSTER.INDEX.NUMBER. INDEX is the index of a log
// entry, and NUMBER is the position of an event in that entry.
const parse = (cursor: string) => cursor.split(".").slice(-2).map(Number);

/** clusterOf returns the ID of the cluster of a cursor. It may contain dots. */
export const clusterOf = (cursor: string): string => cursor.split(".").slice(0, -2).join(".");

/**
 * isSameLineage reports whether two IDs name the same cluster, or clusters that
 * restores have made of one. In any other cluster, such as the one to which a
 * tenant has moved, the same room ID names another room.
 */
export const isSameLineage = (a: string, b: string): boolean => lineageOf(a) === lineageOf(b);

// The Go package nodeinfo defines this part of an ID.
const lineageOf = (cluster: string) => /^(?:refounded-)?([^-]{0,16})/.exec(cluster)![1];

/** isSameCluster reports whether two cursors are comparable. The empty one is. */
export const isSameCluster = (a: string, b: string): boolean => !a || !b || clusterOf(a) === clusterOf(b);

/** indexOf returns the log index of a cursor. */
export const indexOf = (cursor: string): number => parse(cursor)[0];

/**
 * isAfter reports whether cursor a is after cursor b. Both must be valid in the
 * same cluster. Every other cursor is after the empty cursor.
 */
export function isAfter(a: string, b: string): boolean {
  if (!b) return !!a;
  const [indexA, numberA] = parse(a);
  const [indexB, numberB] = parse(b);
  return indexA > indexB || (indexA === indexB && numberA > numberB);
}

/** cursorBefore returns the last position before the cursor of an event. */
export function cursorBefore(cursor: string): string {
  const [index, number] = parse(cursor);
  const position = number ? [index, number - 1] : [index - 1, 2 ** 32 - 1];
  return [clusterOf(cursor), ...position].join(".");
}
