import { Client, Mirror, reason, type Options, type Settings } from "chat-client";
import { localStore, type Store } from "./storage.ts";

/** Configuration says how the elements of a page reach the chat. */
export interface Configuration extends Options {}

/**
 * Session is the connection that all elements of a page share. It starts when
 * the first element enters the page.
 */
class Session {
  /**
   * The state is "starting" until the user is known. {@link mirror} exists only
   * while the state is "open", and Mirror.state then describes the connection.
   */
  state: "starting" | "open" | "loggedOut" = "starting";

  /** The reason why the session is not open, if there is one. */
  error?: unknown;

  client!: Client;
  mirror!: Mirror;

  /** The name of the user who is logged in. */
  user = "";

  /** The drafts of the user. A logout removes them. */
  storage!: Store;

  /**
   * The settings of the cluster, or undefined until they are loaded. The
   * elements work without them, because the nodes check their limits anyway.
   */
  settings?: Settings;

  /** What a message can contain, or undefined until the settings are loaded. */
  limits?: { maxTextBytes: number; maxAttachments: number; storesFiles: boolean };

  /** Whether only the host program creates rooms and adds members. */
  hostStartsConversations = false;

  #configuration: Configuration = {};
  #listeners = new Set<() => void>();
  #isStarted = false;
  #isPlanned = false;

  /**
   * subscribe calls the listener after changes of the session or its mirror, at
   * most once for each frame of the screen. It returns a function that removes
   * the listener.
   */
  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    if (!this.#isStarted) this.#start();
    return () => void this.#listeners.delete(listener);
  };

  /** notify lets all elements draw themselves again. */
  readonly notify = () => {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    if (document.hidden) setTimeout(this.#flush);
    else requestAnimationFrame(this.#flush);
  };

  #flush = () => {
    if (!this.#isPlanned) return;
    this.#isPlanned = false;
    for (const listener of this.#listeners) listener();
  };

  configure(configuration: Configuration) {
    this.#configuration = configuration;
    if (this.#isStarted) void this.#connect();
  }

  #start() {
    this.#isStarted = true;
    // The script that has imported the elements may be about to call configure.
    setTimeout(() => this.client || this.#connect());
    document.addEventListener("visibilitychange", () => {
      this.#flush(); // a hidden page gets no frames
      // No event reports a change of the settings.
      if (!document.hidden && this.client) void this.#loadSettings();
    });
  }

  async #connect() {
    this.mirror?.close();
    this.state = "starting";
    this.notify();
    const client = (this.client = new Client(this.#configuration));
    void this.#loadSettings();
    try {
      const user = this.#configuration.user ?? (await client.accounts.getOwnAccount({})).account!.name;
      if (client !== this.client) return;
      this.user = user;
      this.storage = localStore(user);
      this.mirror = new Mirror(client, { user, storage: this.storage });
      this.mirror.subscribe(this.notify);
      this.state = "open";
    } catch (err) {
      if (client !== this.client) return;
      this.error = err;
      if (reason(err) === "UNAUTHENTICATED") this.state = "loggedOut";
    }
    this.notify();
  }

  async #loadSettings() {
    const response = await this.client.cluster.getSettings({}).catch(() => undefined);
    if (!response) return;
    this.settings = response.settings;
    this.limits = response;
    this.hostStartsConversations = response.hostStartsConversations;
    this.notify();
  }
}

/** session is the one session of the page. */
export const session = new Session();

/**
 * configure says how all elements of the page reach the chat. Without it, they
 * call /chat with the cookies of the page. A later call replaces the session.
 */
export const configure = (configuration: Configuration) => session.configure(configuration);
