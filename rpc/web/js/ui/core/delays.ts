/**
 * sleep waits for some milliseconds. Unlike the sleep of the client, it does not
 * end early when the network or the page returns, so it can serve as a timeout.
 */
export const sleep = (ms?: number) => new Promise<undefined>((resolve) => setTimeout(resolve, ms));

/** retryDelay returns the milliseconds to wait after a number of failures. */
export const retryDelay = (failures: number) => Math.min(1000 * 2 ** failures, 30_000) * (1 + Math.random() / 2);
