export const formatCount = (n, noun) => `${n} ${noun}${Number(n) === 1 ? "" : "s"}`;

export const units = [
  [86400, "day"],
  [3600, "hour"],
  [60, "minute"],
  [1, "second"],
];

export const toSeconds = (duration) => Number(duration?.seconds ?? 0);
const largestUnit = (seconds) => units.find(([size]) => seconds % size === 0);

/**
 * formatLimit returns a duration in the largest unit that needs no rounding.
 */
export function formatLimit(duration) {
  const seconds = toSeconds(duration);
  const [size, noun] = largestUnit(seconds);
  return seconds ? formatCount(seconds / size, noun) : "No limit";
}
