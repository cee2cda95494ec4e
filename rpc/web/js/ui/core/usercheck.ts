import { Client, reason, retryable, type FirstReads } from "chat-client";
import type { Configuration } from "./configuration.ts";
import { sleep } from "./delays.ts";

/** Session is the part of the class with this name that UserCheck needs. */
interface Session {
  readonly state: "starting" | "open" | "loggedOut";
  readonly configuration: Readonly<Configuration>;
  readonly user: string;
  readonly error?: unknown;
  readonly hasOwnLogin: boolean;
  reconnect(): void;
}

interface Hooks {
  /** watchClosings returns a function that is true until the session next closes. */
  watchClosings(): () => boolean;

  /** offersLogin reports whether a visitor who is not authenticated gets a form. */
  offersLogin(): Promise<boolean>;
}

/**
 * UserCheck asks whom the cookies or the token of the application authenticate.
 * They can change at any time, and no event tells the page.
 */
export class UserCheck {
  #session: Session;
  #hooks: Hooks;
  #confirmation?: Promise<void>; // that has not begun yet
  #reconfiguration?: Promise<void>; // asks for the user of a new configuration

  constructor(session: Session, hooks: Hooks) {
    this.#session = session;
    this.#hooks = hooks;
  }

  /** confirm implements Session.confirmUser. */
  confirm(): Promise<void> | undefined {
    if (this.#reconfiguration) return this.#reconfiguration;
    const { state, hasOwnLogin, configuration } = this.#session;
    if (state === "starting" || hasOwnLogin || typeof configuration.token === "string") return;

    // The elements of one task share a call.
    this.#confirmation ??= sleep().then(() => {
      this.#confirmation = undefined;
      return this.follow();
    });
    return this.#confirmation;
  }

  /** follow starts the session again if its user has changed. */
  async follow(): Promise<void> {
    const session = this.#session;
    const isCurrent = this.#hooks.watchClosings();
    if (session.state === "starting" || session.hasOwnLogin) return;

    // A new client has no token of the old user.
    const ask = async () => this.identify(new Client(session.configuration), isCurrent);
    const user = await ask().catch(() => "");
    const shownUser = session.state === "open" ? session.user : "";
    if (isCurrent() && user !== shownUser) return session.reconnect();

    // The new user's cookie may have ended the old user's session meanwhile.
    if (!isCurrent() && session.state === "loggedOut" && session.error) await this.follow();
  }

  /**
   * reconfigure passes the user of a new configuration to a function. The session
   * stays on the screen meanwhile, perhaps in front of the next user. So a user
   * who is not known within the timeout, in milliseconds, counts as another one.
   */
  reconfigure(timeout: number, continueAs: (user?: string) => void) {
    const { configuration } = this.#session;
    const isCurrent = () => this.#reconfiguration === reconfiguration;
    const ask = () => this.identify(new Client(configuration), isCurrent);
    const reconfiguration: Promise<void> = Promise.race([Promise.resolve().then(ask), sleep(timeout)])
      .catch(() => "")
      .then((user) => {
        if (!isCurrent()) return this.#reconfiguration; // for the elements that wait
        this.#reconfiguration = undefined;
        if (configuration === this.#session.configuration) continueAs(user); // and not after a logout
      });
    this.#reconfiguration = reconfiguration;
  }

  cancelReconfiguration() {
    this.#reconfiguration = undefined;
  }

  /**
   * identify asks whom the cookies or the token authenticate, if anybody. call is
   * the first attempt, if that has begun.
   */
  async identify(client: Client, isWanted: () => boolean, call?: FirstReads["own"]): Promise<string> {
    for (; isWanted(); call = undefined) {
      try {
        return (await (call ?? client.accounts.getOwnAccount({}))).account!.name;
      } catch (err) {
        if (reason(err) === "UNAUTHENTICATED" && (await this.#hooks.offersLogin())) return "";
        if (!retryable(err)) throw err;
        await sleep(1000);
      }
    }
    return "";
  }
}
