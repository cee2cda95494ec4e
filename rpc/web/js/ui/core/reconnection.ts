import type { ReactiveControllerHost } from "lit";
import { session } from "./session.ts";

/** afterReconnection runs a task whenever the connection returns while an element is shown. */
export function afterReconnection(host: ReactiveControllerHost, task: () => void) {
  let wasLost = false;
  host.addController({
    hostUpdate() {
      const state = session.mirror?.state;
      if (wasLost && state === "live") task();
      wasLost = state === "lost";
    },
  });
}
