import { Client, Mirror, Operation, reason, retryable, type Account, type Settings } from "chat-client";
import type { Event as ChatEvent, MirrorOptions } from "chat-client";
import { isBrowser } from "./browser.ts";
import { ClusterSettings } from "./clustersettings.ts";
import type { Configuration } from "./configuration.ts";
import { retryDelay, sleep } from "./delays.ts";
import { DrawLimiter } from "./events.ts";
import type { LocalFiles } from "./localfiles.ts";
import { announceReplacement, loginKey, readLogin, timeToReplacement, writeLogin } from "./login.ts";
import { beginLogout, resumeLogouts } from "./logouts.ts";
import { closePushNotifications, endPushOfOthers } from "./push.ts";
import { Redraws } from "./redraws.ts";
import { writePopup } from "./storage.ts";
import { followTabs, tellTabs, type TabMessage } from "./tabs.ts";
import { forgetKey, removeAllData, removePlainData, rescuePlainData, UserData } from "./userdata.ts";
import type { UserStore } from "./userstore.ts";

export { retryDelay, sleep };

/** The milliseconds after which the elements report a slow start. */
const patience = 4000;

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
  get settings(): Settings | undefined {
    return this.#cluster.response?.settings;
  }

  /** These functions are called while the storage still accepts changes. */
  readonly beforeClose = new Set<() => void>();

  /** These functions receive each event, after the mirror has applied it. */
  readonly onEvent = new Set<(event: ChatEvent) => void>();

  /** What a message can contain, or undefined until the settings are loaded. */
  get limits(): { maxTextBytes: number; maxAttachments: number; storesFiles: boolean } | undefined {
    return this.#cluster.response;
  }

  /** Whether users create rooms, open direct rooms and invite. */
  get usersStartConversations(): boolean {
    return !!this.#cluster.response?.usersStartConversations;
  }

  /** Whether users create and join public rooms. */
  get publicRooms(): boolean {
    return !!this.#cluster.response?.publicRooms;
  }

  #configuration: Configuration = {};
  #redraws = new Redraws();
  #cluster = new ClusterSettings(() => this.#followSettings());
  #isStarted = false;
  #isLate = false;
  #closed = new AbortController(); // ends the work of the last #connect
  #token = ""; // of the stored login that this tab uses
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

  get #hasHostAccounts() {
    return !!this.#cluster.response?.hostAccounts;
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
    return this.#redraws.add(listener);
  }

  /** notify lets all elements draw themselves again. */
  readonly notify = () => this.#redraws.plan();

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

  /** replaceToken runs a call that replaces the token of the client, in all tabs. */
  async replaceToken(call: () => Promise<unknown>) {
    const { client, user } = this;
    try {
      await announceReplacement({ user, token: this.#token }, call);
    } finally {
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

    const ended = beginLogout(this.#configuration, login?.token, this.client?.pushToken);
    this.#forget(user);
    tellTabs({ user });
    await ended;
  }

  /** start connects to the chat, unless the session has started already. */
  start() {
    if (this.#isStarted || !isBrowser) return;
    this.#isStarted = true;

    // The script that has imported the elements may be about to call configure.
    setTimeout(() => {
      if (!this.client) void this.#connect();
    });

    this.#redraws.start();
    document.addEventListener("visibilitychange", () => {
      if (!document.hidden && this.client) this.#catchUp();
    });
    // Back can bring the page as it was, although its login has ended since.
    addEventListener("pageshow", ({ persisted }) => {
      if (persisted && this.state === "open") this.reconnect();
    });
    addEventListener("storage", ({ key }) => {
      if (key === loginKey || key === null) this.#followLogin();
    });
    followTabs((message) => this.#followTab(message));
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
    tellTabs({ user: this.user, isPresent: true });
  }

  /** #end handles the end of the mirror. */
  #end(err: unknown) {
    this.#close("loggedOut", err);
    if (reason(err) === "UNAUTHENTICATED") forgetKey();
    if (!this.#token || !["UNAUTHENTICATED", "ACCOUNT_DISABLED"].includes(reason(err))) return;

    const login = readLogin();
    if (login?.token !== this.#token) return this.#followLogin();

    const wait = timeToReplacement(login);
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

  #loadSettings() {
    const closed = this.#closed;
    const isCurrent = () => closed === this.#closed;
    return this.#cluster.load(() => this.client, isCurrent);
  }

  #followSettings() {
    this.notify();

    // The login is from another program that has had the same address.
    if (this.#hasHostAccounts && this.#token) {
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
