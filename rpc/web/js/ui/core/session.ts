import { Client, FirstReads, Operation, reason } from "chat-client";
import type { Account, Event as ChatEvent, Mirror, MirrorOptions, RoomName, Settings } from "chat-client";
import { isBrowser } from "./browser.ts";
import { ClusterSettings } from "./clustersettings.ts";
import type { Configuration } from "./configuration.ts";
import { retryDelay, sleep } from "./delays.ts";
import type { LocalFiles } from "./localfiles.ts";
import { loginKey, readLogin, writeLogin } from "./login.ts";
import { beginLogout, resumeLogouts } from "./logouts.ts";
import { openMirror } from "./openmirror.ts";
import { OwnLogin } from "./ownlogin.ts";
import { Recovery } from "./recovery.ts";
import { Redraws } from "./redraws.ts";
import { hadUser, setHadUser, writePopup } from "./storage.ts";
import { followTabs, tellTabs, type TabMessage } from "./tabs.ts";
import { UserCheck } from "./usercheck.ts";
import { forgetKey, removeAllData, removePlainData, UserData } from "./userdata.ts";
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

  /** The function that uploads these files; see elements/loadviews.ts. */
  upload?: MirrorOptions["upload"];

  /** The function that replaces the names of emoji; see there, too. */
  completeText?: (text: string) => Promise<string>;

  /**
   * The function that names the room which the page is about to show; see element.ts.
   *
   * @internal
   */
  findFirstRoom?: () => RoomName | undefined;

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
  #firstSettings?: Promise<void>; // the call of the last #connect
  #isStarted = false;
  #isLate = false;
  #closed = new AbortController(); // ends the work of the last #connect
  #closings = 0; // counts the calls of #close
  #recovery: Recovery = new Recovery(this);

  #login: OwnLogin = new OwnLogin(this, {
    forget: (user) => this.#forget(user, removePlainData),
    pause: (ms) => this.#pause(ms),
  });

  #userCheck: UserCheck = new UserCheck(this, {
    watchClosings: () => this.#watchClosings(),
    offersLogin: () => this.#offersLogin(),
  });

  /**
   * Whether the user has logged in with <chat-app>, and not with the
   * application.
   */
  get hasOwnLogin(): boolean {
    return this.#login.token !== "";
  }

  /** The argument of the last call of {@link configure}. */
  get configuration(): Readonly<Configuration> {
    return this.#configuration;
  }

  /** Whether a form to log in is the way to an open session. */
  get needsLogin(): boolean {
    return this.state === "loggedOut" && !this.hasOwnLogin && this.#hasLoginForm;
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

  get #hasHostAccounts() {
    return !!this.#cluster.response?.hostAccounts;
  }

  get #hasLoginForm() {
    return this.#login.isEnabled && !!this.settings && !this.#hasHostAccounts;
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
    return this.#userCheck.confirm();
  }

  /** configure is described at the function {@link configure}. */
  configure(configuration: Configuration) {
    const old = this.#configuration;
    this.#configuration = configuration;
    this.#userCheck.cancelReconfiguration();
    if (!this.#isStarted) return;

    const hasSameNodes = String(old.endpoints?.toSorted()) === String(configuration.endpoints?.toSorted());
    const login = this.#login.read();
    if (this.state !== "open" || !hasSameNodes || (login?.token ?? "") !== this.#login.token) return this.reconnect();

    const known = login?.user || configuration.user;
    if (known) this.#continueAs(known);
    else this.#userCheck.reconfigure(patience, (user) => this.#continueAs(user));
  }

  /**
   * #continueAs applies a new configuration, which authenticates a user. A new
   * session would draw all elements anew, and take the focus from a user who is
   * typing. So the session of the same user only gets the new credentials.
   */
  #continueAs(user?: string) {
    const { token = this.#login.token, fetch } = this.#configuration;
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
    await this.#login.begin(start);
    await this.#connect();
  }

  /** replaceToken runs a call that replaces the token of the client, in all tabs. */
  replaceToken(call: () => Promise<unknown>): Promise<void> {
    return this.#login.replaceToken(call);
  }

  /** logOut is described at the function {@link logout}. */
  async logOut() {
    if (!isBrowser) return;
    const login = this.#login.read();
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
      if (persisted && this.state !== "loggedOut") this.reconnect();
    });
    addEventListener("storage", ({ key }) => {
      if (key === loginKey || key === null) this.#login.follow();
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

    if (this.hasOwnLogin && readLogin()) return this.#login.follow(); // which may be a newer login
    if (!user || user === this.user) this.#forget(user);
  }

  /** #catchUp looks for the changes that no event reports to a hidden page. */
  #catchUp() {
    this.#login.follow();
    if (this.state === "loggedOut" && this.error && !this.needsLogin) return this.reconnect();
    void this.#loadSettings();
    if (this.state !== "open" || this.client.token) return;
    void this.#userCheck.follow(); // An open stream outlives the cookie with which it began.
  }

  async #connect() {
    this.#close("starting");
    this.#closed = new AbortController();
    const { signal } = this.#closed;
    const login = this.#login.read();
    this.#login.token = login?.token ?? "";

    resumeLogouts(this.#configuration);

    this.#isLate = false;
    setTimeout(() => {
      if (signal.aborted) return;
      this.#isLate = true;
      this.notify();
    }, patience);

    try {
      this.client = new Client(login ? { ...this.#configuration, token: login.token } : this.#configuration);
      const known = login?.user || this.#configuration.user;

      // A visitor who is not logged in must not cause a round of rejected calls.
      const reads = new FirstReads(this.client, signal);
      if (known || this.#configuration.token || hadUser()) reads.begin(this.findFirstRoom?.());
      this.#firstSettings = this.#loadSettings();

      const user = known || (await this.#identify(reads, signal));
      if (signal.aborted) return;
      if (!user) return this.#close("loggedOut");

      // The calls so far have not named their user, who may have changed during a long wait.
      const firstReads = known || !this.#isLate ? reads : new FirstReads(this.client, signal);
      firstReads.begin(this.findFirstRoom?.());
      this.#open(user, signal, firstReads);
    } catch (err) {
      if (!signal.aborted) this.#close("loggedOut", err);
    }
  }

  /** #identify returns the user of the cookies or the token, if there is one. */
  async #identify(reads: FirstReads, signal: AbortSignal): Promise<string> {
    const user = await this.#userCheck.identify(this.client, () => !signal.aborted, reads.own);
    if (!user || signal.aborted) return "";

    if (this.user && this.user !== user) removePlainData(this.user);
    this.client.expectUser(user); // or a new cookie would send this user's messages as another user
    return user;
  }

  async #offersLogin(): Promise<boolean> {
    if (!this.settings) await this.#firstSettings;
    if (!this.settings) await this.#loadSettings();
    return this.#hasLoginForm;
  }

  #open(user: string, signal: AbortSignal, firstReads: FirstReads) {
    const data = new UserData(user, signal);
    this.user = user;
    this.storage = data.storage;
    this.files = data.files;

    const hooks = {
      onRestore: () => void this.#loadSettings(), // which the restore may have changed
      onLive: () => this.#recovery.reset(),
      onEnd: (err: unknown) => this.#end(err),
    };
    this.mirror = openMirror(this, data, signal, hooks, firstReads);
    this.state = "open";
    setHadUser(true);
    this.notify();
  }

  /** #end handles the end of the mirror. */
  #end(err: unknown) {
    this.#close("loggedOut", err);
    if (reason(err) === "UNAUTHENTICATED") forgetKey();
    this.#login.handleRejection(err);
  }

  /** #pause starts the session again after some milliseconds, unless something else does. */
  #pause(ms: number) {
    this.#close("starting");
    const closed = this.#closed;
    setTimeout(() => {
      if (closed === this.#closed) this.reconnect();
    }, ms);
  }

  /** #forget ends the session, and removes the data of a user, or of all. */
  #forget(user: string, removeData = removeAllData) {
    this.#close("loggedOut");
    removeData(user);
    this.#login.token = "";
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
    if (state === "loggedOut") setHadUser(false);
    this.notify();
    if (this.client) void this.#recovery.run(this.#watchClosings());
  }

  /** #watchClosings returns a function that is true until the next call of #close. */
  #watchClosings(): () => boolean {
    const closings = this.#closings;
    return () => closings === this.#closings;
  }

  #loadSettings() {
    const closed = this.#closed;
    const isCurrent = () => closed === this.#closed;
    return this.#cluster.load(() => this.client, isCurrent);
  }

  #followSettings() {
    this.notify();

    // The login is from another program that has had the same address.
    if (this.#hasHostAccounts && this.hasOwnLogin) {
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
