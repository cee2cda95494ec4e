import { throwIfAborted } from "./abort.ts";
import { retryable } from "./errors.ts";

/**
 * retry makes a call until it succeeds, however long the cluster is
 * unavailable. It throws if the cluster rejects the call, or if signal aborts.
 */
export async function retry<T>(signal: AbortSignal, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (err) {
      throwIfAborted(signal);
      if (!retryable(err)) throw err;
    }
  }
}
