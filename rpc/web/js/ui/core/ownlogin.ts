import { Client, reason, type Account } from "chat-client";
import type { Configuration } from "./configuration.ts";
import { announceReplacement, readLogin, timeToReplacement, writeLogin, type Login } from "./login.ts";
import { closePushNotifications } from "./push.ts";
import { removePlainData } from "./userdata.ts";

/** Session is the part of the class with this name that OwnLogin needs. */
interface Session {
  readonly state: "starting" | "open" | "loggedOut";
  readonly client: Client;
  readonly configuration: Readonly<Configuration>;
  readonly user: string;
  reconnect(): void;
  notify(): void;
}

interface Hooks {
  /** forget ends the session, and removes the plain data of a user. */
  forget(user: string): void;

  /** pause starts the session again after some milliseconds. */
  pause(ms: number): void;
}

/**
 * OwnLogin keeps the session of this tab in step with the login of <chat-app>,
 * which login.ts stores for all tabs.
 */
export class OwnLogin {
  /** The token of the stored login that this tab uses, or "". */
  token = "";

  #session: Session;
  #hooks: Hooks;

  constructor(session: Session, hooks: Hooks) {
    this.#session = session;
    this.#hooks = hooks;
  }

  /** Whether the configuration leaves the choice of the user to a stored login. */
  get isEnabled(): boolean {
    const { user, token } = this.#session.configuration;
    return !user && !token;
  }

  /** read returns the stored login, if it applies to this page. */
  read(): Login | undefined {
    return this.isEnabled ? readLogin() : undefined;
  }

  /** begin logs a new client in, and stores its login. */
  async begin(start: (client: Client) => Promise<Account>) {
    const client = new Client(this.#session.configuration);
    const { name: user } = await start(client);

    const previous = readLogin();
    if (previous && previous.user !== user) removePlainData(previous.user);
    writeLogin({ user, token: client.token });
  }

  /** replaceToken implements Session.replaceToken. */
  async replaceToken(call: () => Promise<unknown>) {
    const session = this.#session;
    const { client, user } = session;
    try {
      await announceReplacement({ user, token: this.token }, call);
    } finally {
      if (client === session.client && readLogin()?.token === this.token) {
        this.token = client.token;
        writeLogin({ user, token: this.token });
        if (session.state !== "open") session.reconnect();
        session.notify();
      }
    }
  }

  /** follow adopts what another tab has done to the stored login. */
  follow() {
    const session = this.#session;
    if (!this.isEnabled || !session.client) return;
    const login = readLogin();
    if ((login?.token ?? "") === this.token) return;

    // This tab may have written a draft since the other tab removed them. A
    // logout, which also removes encrypted data, comes with a TabMessage.
    if (this.token && login?.user !== session.user) this.#hooks.forget(session.user);
    if (login) session.reconnect();
  }

  /** handleRejection removes the login if an error has ended it for good. */
  handleRejection(err: unknown) {
    if (!this.token || !["UNAUTHENTICATED", "ACCOUNT_DISABLED"].includes(reason(err))) return;

    const login = readLogin();
    if (login?.token !== this.token) return this.follow();

    const wait = timeToReplacement(login);
    if (wait > 0) return this.#hooks.pause(wait);

    void closePushNotifications(this.#session.user);
    this.token = "";
    writeLogin();
  }
}
