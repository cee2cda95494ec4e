import { untilAborted } from "./abort.ts";

/**
 * sleep waits for ms milliseconds, and returns false. If the network or the
 * page returns before that, sleep returns true immediately. If signal aborts,
 * sleep rejects with the reason of the signal.
 */
export async function sleep(ms: number, signal?: AbortSignal): Promise<boolean> {
  const listeners = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const ended = new Promise<boolean>((resolve) => {
    timer = setTimeout(() => resolve(false), ms);
    onReturn(() => resolve(true), listeners.signal);
  });

  try {
    return await untilAborted(ended, signal);
  } finally {
    clearTimeout(timer);
    listeners.abort();
  }
}

/**
 * onReturn calls f when the network returns, when the page becomes visible, and
 * when the page continues after a suspension. It stops when signal aborts.
 */
export function onReturn(f: () => void, signal: AbortSignal) {
  const callIfVisible = () => {
    if (!document.hidden) f();
  };

  // Only a browser has these events.
  globalThis.addEventListener?.("online", f, { signal });
  globalThis.addEventListener?.("pageshow", f, { signal });
  globalThis.document?.addEventListener?.("resume", f, { signal });
  globalThis.document?.addEventListener?.("visibilitychange", callIfVisible, { signal });
}
