import { reason, type Client } from "chat-client";
import type { Configuration } from "./configuration.ts";
import { retryDelay, sleep } from "./delays.ts";

/** Session is the part of the class with this name that Recovery needs. */
interface Session {
  readonly client: Client;
  readonly configuration: Readonly<Configuration>;
  readonly user: string;
  readonly error?: unknown;
  readonly hasFailed: boolean;
  readonly hasOwnLogin: boolean;
  readonly needsLogin: boolean;
  reconnect(): void;
}

/** Recovery starts a failed session again when the cause has passed. */
export class Recovery {
  #session: Session;
  #failures = 0; // since the mirror was last live

  constructor(session: Session) {
    this.#session = session;
  }

  /**
   * run is called whenever the session closes. It first waits until a call
   * succeeds, so that the notice of the failure does not flicker.
   */
  async run(isCurrent: () => boolean) {
    const session = this.#session;
    const isNeeded = () => isCurrent() && this.#mayRecover;

    // A failed session whose login has ended starts again, to say so.
    const isRejected = (err: unknown) => !session.hasFailed || reason(err) !== "UNAUTHENTICATED";

    while (isNeeded()) {
      await sleep(retryDelay(++this.#failures));
      if (!isNeeded() || document.hidden) continue;

      const stillFails = await session.client.rooms.listRooms({ pageSize: 1 }).then(() => false, isRejected);
      if (!stillFails && isNeeded()) session.reconnect();
    }
  }

  /** reset is called while the mirror is live. */
  reset() {
    this.#failures = 0;
  }

  /**
   * Whether the session tries to start again by itself. It also does so for a
   * cookie that has worked, because many middlewares treat a failure of their
   * database as a missing login.
   */
  get #mayRecover() {
    const { hasFailed, hasOwnLogin, needsLogin, configuration, user, error } = this.#session;
    if (hasFailed) return true;

    const usesCookie = !hasOwnLogin && !configuration.token && !needsLogin;
    return usesCookie && !!user && !!error;
  }
}
