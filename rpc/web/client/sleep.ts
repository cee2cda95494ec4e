/**
 * sleep waits for ms milliseconds, and returns false. If the network or the
 * page returns before that, sleep returns true at once. If signal aborts, sleep
 * rejects with the reason of the signal.
 */
export function sleep(ms: number, signal?: AbortSignal): Promise<boolean> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const listeners = new AbortController();
    const finish = (settle: () => void) => {
      clearTimeout(timer);
      listeners.abort();
      settle();
    };
    const timer = setTimeout(() => finish(() => resolve(false)), ms);
    onReturn(() => finish(() => resolve(true)), listeners.signal);
    signal?.addEventListener("abort", () => finish(() => reject(signal.reason)), { signal: listeners.signal });
  });
}

/**
 * onReturn calls f when the network returns, when the page becomes visible, and
 * when the page continues after a suspension. It stops when signal aborts.
 */
export function onReturn(f: () => void, signal: AbortSignal) {
  // Node.js has none of these events.
  globalThis.addEventListener?.("online", f, { signal });
  globalThis.addEventListener?.("pageshow", f, { signal });
  globalThis.document?.addEventListener("resume", f, { signal });
  globalThis.document?.addEventListener("visibilitychange", () => document.hidden || f(), { signal });
}
