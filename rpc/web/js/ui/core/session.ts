import { Client, Mirror, Operation, reason, retryable, type Account, type Settings } from "chat-client";
import type { Event as ChatEvent, MirrorOptions } from "chat-client";
import { isBrowser } from "./browser.ts";
import type { Configuration } from "./configuration.ts";
import { DrawLimiter } from "./events.ts";
import type { LocalFiles } from "./localfiles.ts";
import { endSession, planLogout, resumeLogouts } from "./logouts.ts";
import { closePushNotifications, endPushOfOthers, removePushTokens } from "./push.ts";
import { loginKey, readLogin, writeLogin, writePopup } from "./storage.ts";
import { forgetKey, removeAllData, removePlainData, rescuePlainData, UserData } from "./userdata.ts";
import type { UserStore } from "./userstore.ts";

/** The milliseconds after which the elements report a slow start. */
const patience = 4000;

/** The milliseconds for which a tab waits for a call, its own or that of another. */
const maxCallTime = 35_000;

/**
 * The milliseconds after a logout at which the session asks for its user again.
 * An element that enters the page before the application has ended its own
 * login would otherwise keep the session of that user open.
 */
const checksAfterLogout = [1000, 4000, 15_000];

/**
 * The number of times that a page tries a rejected cookie again, which takes
 * about ten minutes.
 */
const maxCookieRetries = 20;

/**
 * The milliseconds after which a quiet page is drawn again. Only that makes the
 * mirror replace old profiles, such as that of a renamed or erased account.
 */
const redrawInterval = 60_000;

/** The milliseconds after which a logout continues in the background. */
const logoutTimeout = 3000;

/** The milliseconds for which a logout waits for the removal of a push token. */
const removalTimeout = 3000;

/**
 * sleep waits for some milliseconds. Unlike the sleep of the client, it does not
 * end early when the network or the page returns, so it can serve as a timeout.
 */
export const sleep = (ms?: number) => new Promise<undefined>((resolve) => setTimeout(resolve, ms));

/** retryDelay returns the milliseconds to wait after a number of failures. */
export const retryDelay = (failures: number) => Math.min(1000 * 2 ** failures, 30_000) * (1 + Math.random() / 2);

/** The channel on which the tabs send each other a TabMessage. */
const tabChannel = "chat users";

/** TabMessage says that a user has opened the chat, or else has logged out. */
type TabMessage = { user: string; isPresent?: boolean };

/**
 * Session is the connection that all elements of a page share. It starts when
 * the first element enters the page, and belongs to the current user of the
 * page; see {@link confirmUser}.
 */
class Session {
  /** The tag keeps Vue from using a proxy, which would lack the private fields. */
  readonly [Symbol.toStringTag] = "Session";

  /**
   * The state is "starting" until the user is known. {@link mirror} exists only
   * while the state is "open", and Mirror.state then describes the connection.
   * The state is "loggedOut" without a user, and after a lasting rejection.
   */
  state: "starting" | "open" | "loggedOut" = "starting";

  /** The reason why the session is not open, if there is one. */
  error?: unknown;

  /** The client of the user. Use it only while the state is "open". */
  client!: Client;

  /** The rooms and messages of the user, while the state is "open". */
  mirror!: Mirror;

  /** The name of the user who is logged in. */
  user = "";

  /** The drafts of the user. A logout removes them. */
  storage!: UserStore;

  /** The files of the drafts and of the unsent messages. */
  files!: LocalFiles;

  /** The function that uploads these files; see media/uploads.ts. */
  upload?: MirrorOptions["upload"];

  /** The function that replaces the names of emoji; see emoji/emoji.ts. */
  completeText?: (text: string) => Promise<string>;

  /**
   * The settings of the cluster, or undefined until they are loaded. The
   * elements work without them, because the nodes check their limits anyway.
   */
  settings?: Settings;

  /** These functions are called while the storage still accepts changes. */
  readonly beforeClose = new Set<() => void>();

  /** These functions receive each event, after the mirror has applied it. */
  readonly onEvent = new Set<(event: ChatEvent) => void>();

  /** What a message can contain, or undefined until the settings are loaded. */
  limits?: { maxTextBytes: number; maxAttachments: number; storesFiles: boolean };

  /** Whether users create rooms, open direct rooms and invite. */
  usersStartConversations = false;

  /** Whether users create and join public rooms. */
  publicRooms = false;

  #configuration: Configuration = {};
  #listeners = new Set<() => void>();
  #isStarted = false;
  #isPlanned = false;
  #isLate = false;
  #hasHostAccounts = false;
  #closed = new AbortController(); // ends the work of the last #connect
  #token = ""; // of the stored login that this tab uses
  #tabs?: BroadcastChannel;
  #closings = 0; // counts the calls of #close
  #confirmation?: Promise<void>; // that has not begun yet
  #reconfiguration?: Promise<void>; // asks for the user of a new configuration
  #failures = 0; // since the mirror was last live

  /**
   * Whether the user has logged in with <chat-app>, and not with the
   * application.
   */
  get hasOwnLogin(): boolean {
    return this.#token !== "";
  }

  /** The argument of the last call of {@link configure}. */
  get configuration(): Readonly<Configuration> {
    return this.#configuration;
  }

  /** Whether a form to log in is the way to an open session. */
  get needsLogin(): boolean {
    return this.state === "loggedOut" && this.#usesLogins && !this.#token && !!this.settings && !this.#hasHostAccounts;
  }

  /** Whether the start takes unusually long. The session keeps trying. */
  get isUnreachable(): boolean {
    const isLoading = this.state === "open" && this.mirror.state === "loading";
    return this.#isLate && (this.state === "starting" || isLoading);
  }

  /**
   * Whether a rejection has ended the session, although the user may be logged
   * in. The session starts again by itself when the cause has passed.
   */
  get hasFailed(): boolean {
    return this.state === "loggedOut" && !!this.error && reason(this.error) !== "UNAUTHENTICATED" && !this.needsLogin;
  }

  /**
   * Whether the session tries to start again by itself. It also does so for a
   * cookie that has worked, because many middlewares treat a failure of their
   * database as a missing login.
   */
  get #mayRecover() {
    if (this.hasFailed) return true;

    const usesCookie = !this.#token && !this.#configuration.token && !this.needsLogin;
    return usesCookie && !!this.user && !!this.error && this.#failures < maxCookieRetries;
  }

  get #usesLogins() {
    return !this.#configuration.user && !this.#configuration.token;
  }

  /**
   * subscribe calls the listener after changes of the session or its mirror, at
   * most once for each frame of the screen. It returns a function that removes
   * the listener.
   */
  readonly subscribe = (listener: () => void): (() => void) => {
    this.start();
    return this.observe(listener);
  };

  /** observe is like subscribe, but does not start the session. */
  observe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** notify lets all elements draw themselves again. */
  readonly notify = () => {
    if (this.#isPlanned || !this.#listeners.size || !isBrowser) return;
    this.#isPlanned = true;
    if (document.hidden) setTimeout(this.#flush);
    else requestAnimationFrame(this.#flush);
  };

  #flush = () => {
    if (!this.#isPlanned) return;
    this.#isPlanned = false;
    for (const listener of this.#listeners) listener();
  };

  /**
   * confirmUser is called by each element that enters the page. A single-page
   * application may have changed its user since the session began. So the
   * session asks whom the cookies or the token function authenticate now, and
   * is replaced if that is another user. Until the promise is fulfilled, the
   * element must show nothing of the session. There is no promise if the user
   * cannot have changed.
   */
  confirmUser(): Promise<void> | undefined {
    if (this.#reconfiguration) return this.#reconfiguration;
    if (this.state === "starting" || this.#token || typeof this.#configuration.token === "string") return;

    // The elements of one task share a call.
    this.#confirmation ??= sleep().then(() => {
      this.#confirmation = undefined;
      return this.#followUser();
    });
    return this.#confirmation;
  }

  async #followUser(): Promise<void> {
    const closings = this.#closings;
    const isCurrent = () => closings === this.#closings;
    if (this.state === "starting" || this.#token) return;

    // A new client has no token of the old user.
    const ask = async () => this.#identify(new Client(this.#configuration), isCurrent);
    const user = await ask().catch(() => "");
    const shownUser = this.state === "open" ? this.user : "";
    if (isCurrent() && user !== shownUser) return this.reconnect();

    // The new user's cookie may have ended the old user's session meanwhile.
    if (!isCurrent() && this.state === "loggedOut" && this.error) await this.#followUser();
  }

  /** configure is described at the function {@link configure}. */
  configure(configuration: Configuration) {
    const old = this.#configuration;
    this.#configuration = configuration;
    this.#reconfiguration = undefined;
    if (!this.#isStarted) return;

    const hasSameNodes = String(old.endpoints?.toSorted()) === String(configuration.endpoints?.toSorted());
    const login = this.#usesLogins ? readLogin() : undefined;
    if (this.state !== "open" || !hasSameNodes || (login?.token ?? "") !== this.#token) return this.reconnect();

    const known = login?.user || configuration.user;
    if (known) return this.#continueAs(known);

    // The session stays on the screen meanwhile, perhaps in front of the next
    // user. So a user who is not known soon counts as another one.
    const isCurrent = () => this.#reconfiguration === reconfiguration;
    const ask = () => this.#identify(new Client(configuration), isCurrent);
    const reconfiguration: Promise<void> = Promise.race([Promise.resolve().then(ask), sleep(patience)])
      .catch(() => "")
      .then((user) => {
        if (!isCurrent()) return this.#reconfiguration; // for the elements that wait
        this.#reconfiguration = undefined;
        if (configuration === this.#configuration) this.#continueAs(user); // and not after a logout
      });
    this.#reconfiguration = reconfiguration;
  }

  /**
   * #continueAs applies a new configuration, which authenticates a user. A new
   * session would draw all elements anew, and take the focus from a user who is
   * typing. So the session of the same user only gets the new credentials.
   */
  #continueAs(user?: string) {
    const { token = this.#token, fetch } = this.#configuration;
    const isSameUser = this.state === "open" && user === this.user;
    if (isSameUser && this.client.updateCredentials({ token, fetch })) this.notify();
    else this.reconnect();
  }

  /** reconnect starts the session again, for example after a rejection. */
  readonly reconnect = () => void this.#connect();

  /**
   * logIn opens the session in all tabs. start receives a new client, and calls
   * its method login or loginAsGuest.
   */
  async logIn(start: (client: Client) => Promise<Account>) {
    const client = new Client(this.#configuration);
    const { name: user } = await start(client);

    const previous = readLogin();
    if (previous && previous.user !== user) removePlainData(previous.user);
    writeLogin({ user, token: client.token });
    await this.#connect();
  }

  /**
   * replaceToken runs a call that replaces the token of the client. The nodes
   * may reject the old token in other tabs before this tab has the new one. So
   * the stored login first tells those tabs to wait.
   */
  async replaceToken(call: () => Promise<unknown>) {
    const { client, user } = this;
    const token = this.#token;
    const announce = () => {
      if (readLogin()?.token === token) writeLogin({ user, token, replacedUntil: Date.now() + maxCallTime });
    };

    announce();
    const timer = setInterval(announce, maxCallTime / 3);
    try {
      await call();
    } finally {
      clearInterval(timer);
      if (client === this.client && readLogin()?.token === this.#token) {
        this.#token = client.token;
        writeLogin({ user, token: this.#token });
        if (this.state !== "open") this.reconnect();
        this.notify();
      }
    }
  }

  /** logOut is described at the function {@link logout}. */
  async logOut() {
    if (!isBrowser) return;
    const login = this.#usesLogins ? readLogin() : undefined;
    const user = login?.user || this.user || this.#configuration.user || "";

    const options = login ? { ...this.#configuration, token: login.token } : this.#configuration;
    const removal = removePushTokens(() => new Client(options), this.client?.pushToken);
    if (login) {
      writeLogin(); // which makes room for the token in a full storage
      planLogout(login.token);
    }
    this.#forget(user);

    const channel = this.#tabs ?? new BroadcastChannel(tabChannel);
    channel.postMessage({ user } satisfies TabMessage);
    if (!this.#tabs) channel.close();

    if (!login) return removal;

    // The removal needs the session.
    await Promise.race([removal, sleep(removalTimeout)]);
    await Promise.race([endSession(options, login.token), sleep(logoutTimeout)]);
  }

  /** start connects to the chat, unless the session has started already. */
  start() {
    if (this.#isStarted || !isBrowser) return;
    this.#isStarted = true;

    // The script that has imported the elements may be about to call configure.
    setTimeout(() => {
      if (!this.client) void this.#connect();
    });

    setInterval(() => {
      if (!document.hidden) this.notify();
    }, redrawInterval);

    document.addEventListener("visibilitychange", () => {
      this.#flush(); // a hidden page gets no frames
      if (!document.hidden && this.client) this.#catchUp();
    });
    // Back can bring the page as it was, although its login has ended since.
    addEventListener("pageshow", ({ persisted }) => {
      if (persisted && this.state === "open") this.reconnect();
    });
    addEventListener("focus", this.notify); // see hasAttention
    addEventListener("storage", ({ key }) => {
      if (key === loginKey || key === null) this.#followLogin();
    });

    this.#tabs = new BroadcastChannel(tabChannel);
    this.#tabs.onmessage = ({ data }) => this.#followTab(data);
  }

  /** #followTab handles a change of the user in another tab. */
  #followTab({ user, isPresent }: TabMessage) {
    if (isPresent) {
      // An open stream outlives its cookie, and would alert the next user.
      if (this.state === "open" && user !== this.user) void this.confirmUser();
      return;
    }

    if (this.#token && readLogin()) return this.#followLogin(); // which may be a newer login
    if (!user || user === this.user) this.#forget(user);
  }

  /** #catchUp looks for the changes that no event reports to a hidden page. */
  #catchUp() {
    this.#followLogin();
    if (this.state === "loggedOut" && this.error && !this.needsLogin) return this.reconnect();
    void this.#loadSettings();
    if (this.state !== "open" || this.client.token) return;
    void this.#followUser(); // An open stream outlives the cookie with which it began.
  }

  async #connect() {
    this.#close("starting");
    this.#closed = new AbortController();
    const { signal } = this.#closed;
    const login = this.#usesLogins ? readLogin() : undefined;
    this.#token = login?.token ?? "";

    resumeLogouts(this.#configuration);

    this.#isLate = false;
    setTimeout(() => {
      if (signal.aborted) return;
      this.#isLate = true;
      this.notify();
    }, patience);

    try {
      this.client = new Client(login ? { ...this.#configuration, token: login.token } : this.#configuration);
      void this.#loadSettings();
      const known = login?.user || this.#configuration.user;
      if (known) return this.#open(known, signal);

      const user = await this.#identify(this.client, () => !signal.aborted);
      if (signal.aborted) return;
      if (!user) return this.#close("loggedOut");

      if (this.user && this.user !== user) removePlainData(this.user);
      // Otherwise a new cookie would send this user's messages as another user.
      this.client = new Client({ ...this.#configuration, user });
      this.#open(user, signal);
    } catch (err) {
      if (!signal.aborted) this.#close("loggedOut", err);
    }
  }

  /** #identify asks whom the cookies or the token authenticate, if anybody. */
  async #identify(client: Client, isWanted: () => boolean): Promise<string> {
    while (isWanted()) {
      try {
        return (await client.accounts.getOwnAccount({})).account!.name;
      } catch (err) {
        if (reason(err) === "UNAUTHENTICATED") {
          if (!this.settings) await this.#loadSettings();
          if (this.#usesLogins && this.settings && !this.#hasHostAccounts) return "";
        }
        if (!retryable(err)) throw err;
        await sleep(1000);
      }
    }
    return "";
  }

  #open(user: string, signal: AbortSignal) {
    const data = new UserData(user, signal);
    const { storage, files, unlock: onStorageKey } = data;
    this.user = user;
    this.storage = storage;
    this.files = files;

    const { upload, completeText } = this;
    const mirror = new Mirror(this.client, { user, storage, onStorageKey, upload, completeText, collapsesRuns: true });
    const limiter = new DrawLimiter(mirror, this.notify);
    let cluster: string | undefined;
    let isAccepted = false;
    mirror.subscribe((event) => {
      // A restore may have changed the settings.
      if (cluster && cluster !== mirror.checkpoint?.cluster) void this.#loadSettings();
      cluster = mirror.checkpoint?.cluster;
      if (!isAccepted && mirror.state !== "loading" && mirror.state !== "ended") {
        isAccepted = true;
        this.#displaceOthers(data);
      }

      files.removeUnusedSoon();
      if (mirror.state === "live") this.#failures = 0;

      if (mirror.state === "ended" && !signal.aborted) this.#end(mirror.error);
      else limiter.add(event);

      if (event && !signal.aborted) for (const listener of this.onEvent) listener(event);
    });
    this.mirror = mirror;
    this.state = "open";
    this.notify();
  }

  /**
   * #displaceOthers ends what earlier users have left in this browser. It must
   * wait until a node has accepted the user. Otherwise an old tab, whose
   * configuration names an earlier user, would displace the present one.
   */
  #displaceOthers(data: UserData) {
    data.removeOthers();
    void endPushOfOthers(this.user);
    this.#tabs?.postMessage({ user: this.user, isPresent: true } satisfies TabMessage);
  }

  /** #end handles the end of the mirror. */
  #end(err: unknown) {
    this.#close("loggedOut", err);
    if (reason(err) === "UNAUTHENTICATED") forgetKey();
    if (!this.#token || !["UNAUTHENTICATED", "ACCOUNT_DISABLED"].includes(reason(err))) return;

    const login = readLogin();
    if (login?.token !== this.#token) return this.#followLogin();

    const wait = Math.min((login.replacedUntil ?? 0) - Date.now(), maxCallTime);
    if (wait > 0) {
      this.#close("starting");
      const closed = this.#closed;
      setTimeout(() => {
        if (closed === this.#closed) this.reconnect();
      }, wait);
      return;
    }

    rescuePlainData(this.user);
    void closePushNotifications(this.user);
    this.#token = "";
    writeLogin();
  }

  /** #followLogin adopts what another tab has done to the stored login. */
  #followLogin() {
    if (!this.#usesLogins || !this.client) return;
    const login = readLogin();
    if ((login?.token ?? "") === this.#token) return;

    // This tab may have written a draft since the other tab removed them. A
    // logout, which also removes encrypted data, comes with a TabMessage.
    if (this.#token && login?.user !== this.user) this.#forget(this.user, removePlainData);
    if (login) this.reconnect();
  }

  /** #forget ends the session, and removes the data of a user, or of all. */
  #forget(user: string, removeData = removeAllData) {
    this.#close("loggedOut");
    removeData(user);
    this.#token = "";
    writePopup();

    // The next element that enters must not log the same user in again.
    const { token } = this.#configuration;
    this.#configuration = { ...this.#configuration, user: "", token: typeof token === "string" ? undefined : token };
    if (this.client) this.client = new Client(this.#configuration);

    const check = () => {
      if (this.state === "open") void this.confirmUser();
    };
    for (const ms of checksAfterLogout) setTimeout(check, ms);
  }

  #close(state: "starting" | "loggedOut", error?: unknown) {
    for (const save of this.beforeClose) save();
    this.#closings++;
    this.#closed.abort();
    this.mirror?.close();
    this.state = state;
    this.error = error;
    this.notify();
    if (this.#mayRecover && this.client) void this.#recover();
  }

  /**
   * #recover starts a failed session again. It first waits until a call
   * succeeds, so that the notice of the failure does not flicker.
   */
  async #recover() {
    const closings = this.#closings;
    const isNeeded = () => closings === this.#closings && this.#mayRecover;

    // A failed session whose login has ended starts again, to say so.
    const isRejected = (err: unknown) => !this.hasFailed || reason(err) !== "UNAUTHENTICATED";

    while (isNeeded()) {
      await sleep(retryDelay(++this.#failures));
      if (!isNeeded() || document.hidden) continue;

      const stillFails = await this.client.rooms.listRooms({ pageSize: 1 }).then(() => false, isRejected);
      if (!stillFails && isNeeded()) this.reconnect();
    }
  }

  async #loadSettings() {
    const closed = this.#closed;
    const response = await this.client.cluster.getSettings({}).catch((err) => {
      if (!retryable(err) || this.settings) return;
      setTimeout(() => {
        if (closed === this.#closed) void this.#loadSettings();
      }, 1000);
    });
    if (!response || closed !== this.#closed) return;

    this.settings = response.settings;
    this.limits = response;
    this.usersStartConversations = response.usersStartConversations;
    this.publicRooms = response.publicRooms;
    this.#hasHostAccounts = response.hostAccounts;
    this.notify();

    // The login is from another program that has had the same address.
    if (response.hostAccounts && this.#token) {
      writeLogin();
      this.reconnect();
    }
  }
}

/** session is the one session of the page. */
export const session = new Session();

/** operation begins a change that the page shows only after its result. */
export const operation = () => new Operation(session.client);

/**
 * configure says how all elements of the page reach the chat. Without it, they
 * call /chat with the cookies of the page. A later call replaces the session if
 * the user or the endpoints have changed. So configure({}) announces a new login
 * to the elements that stay on the page, and a new token disturbs nobody.
 */
export const configure = (configuration: Configuration) => session.configure(configuration);

/**
 * logout closes the chat in all tabs of the user, and removes the drafts and
 * the unsent messages from this browser. It has done that when it returns its
 * promise. Call it when a user logs out of the application. On a page that does
 * not know the user, it applies to all users of the browser. The options user
 * and token of {@link configure} end with it, unless token is a function.
 *
 * It also removes the push token of this browser from the cluster, so await it
 * before the application ends its own login. After a login with <chat-app>, it
 * ends the session, without a network as soon as that returns. The promise waits
 * up to 30 seconds, and never fails.
 */
export const logout = (): Promise<void> => session.logOut();
