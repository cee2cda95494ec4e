import type { MessageInitShape } from "@bufbuild/protobuf";
import { createClient, type CallOptions, type Client as Service, type Transport } from "@connectrpc/connect";
import { anySignal, throwIfAborted, untilAborted } from "../base/abort.ts";
import { cursorBefore, isAfter } from "../base/cursor.ts";
import { EndpointList } from "../transport/endpoints.ts";
import { ChatError, reason } from "../base/errors.ts";
import { exportRecords, exportZip } from "./export.ts";
import { Files } from "./files.ts";
import {
  AccountService,
  type Account,
  type CreateGuestResponse,
  type LoginResponse,
} from "../../gen/raftchat/v1/account_pb.ts";
import { ClusterService } from "../../gen/raftchat/v1/cluster_pb.ts";
import { EventService, type Event, type Signal, type SubscribeResponse } from "../../gen/raftchat/v1/event_pb.ts";
import { MessageService, type Message, type SearchMessagesRequestSchema } from "../../gen/raftchat/v1/message_pb.ts";
import { RoomService } from "../../gen/raftchat/v1/room_pb.ts";
import { createOperationId } from "../base/operation.ts";
import { isExposed, tlsRequired } from "../base/plaintext.ts";
import { TokenSource, type TokenFunction } from "../transport/renewal.ts";
import { Session } from "../transport/session.ts";
import { canShare, SharedStream, subscribeShared, type Subscribe } from "../transport/sharedstream.ts";
import { SignalRequest, toPresenceUsers } from "../base/signals.ts";
import { subscribe, type SubscriptionOptions } from "../transport/subscription.ts";
import { FailoverTransport } from "../transport/transport.ts";
import { MessageWriter, type StreamDraft, type StreamTarget } from "./writer.ts";

/** Options configures a {@link Client}. */
export interface Options {
  /**
   * The URL of the HTTP handler on each node, such as
   * "https://node1.example/chat". A URL can be relative to the page.
   *
   * The default is the node from which the page has loaded client.js. With the
   * npm package, the default is "/chat" on the server of the page.
   */
  endpoints?: string[];

  /**
   * The token of an earlier login, or a token of the application. Without a
   * token, the cookies of the page authenticate the calls.
   *
   * For tokens that expire, pass a function. The client calls it for the first
   * token, and again when a node, a middleware or a proxy responds with
   * UNAUTHENTICATED or 401: once for all waiting calls, and at most once a
   * second. It must then return a new token, and not the rejected one from a
   * cache. Calls, subscriptions and mirrors continue with the new token, and
   * fail only if it is rejected, too. After a logout or a login, the client no
   * longer calls the function.
   *
   * If the function returns no token, calls and subscriptions end with
   * UNAUTHENTICATED. If it throws or has not returned after 10 seconds, the
   * waiting calls fail with NO_TOKEN. Subscriptions and the unsent messages of
   * a mirror then keep trying, and nothing is lost.
   */
  token?: string | TokenFunction;

  /**
   * The name of the user whom the cookies or the token authenticate.
   *
   * All tabs share the cookies, so a login in another tab can change the user
   * of this page. If the name is set, calls then fail with UNAUTHENTICATED. The
   * name also lets the tabs of the user share one connection for events.
   */
  user?: string;

  /**
   * Whether the client may send passwords and tokens by plain HTTP to another
   * machine. Set it only if something else encrypts the traffic, such as a VPN.
   * Otherwise such calls fail with TLS_REQUIRED before anything is sent.
   */
  trustedNetwork?: boolean;

  /**
   * The function that makes all requests, for example to add headers. If it is
   * set, the client opens no WebSocket. If its responses are not streamed, the
   * client polls for events once a second.
   */
  fetch?: typeof fetch;
}

/** EventOptions configures {@link Client.events}. */
export interface EventOptions {
  /**
   * The Event.cursor of the last event that the program has processed. The
   * subscription begins after that event. Without a cursor, the subscription
   * has only new events. With a promise, such as that of the cursor from
   * rooms.listRooms, the subscription waits for its result.
   */
  cursor?: string | Promise<string>;

  /** Aborting this signal ends the subscription without an error or further events. */
  signal?: AbortSignal;

  /**
   * onLive is called with true when a node has accepted the subscription, and
   * with false when the connection is lost. No events arrive while the
   * connection is lost. They follow after the next call with true. With a
   * cursor, a first attempt that fails also counts as a lost connection.
   *
   * A node that is cut off from its cluster still serves reads, so it does not
   * count as lost. The subscription keeps trying all nodes, and delivers the
   * new events as soon as one of them has a leader.
   */
  onLive?: (live: boolean) => void;

  /**
   * onError receives the reason whenever the connection is lost or an attempt
   * to connect fails, for example with NO_TOKEN. The subscription keeps trying.
   * If tabs share a connection, only the tab that has it learns the reason.
   */
  onError?: (err: unknown) => void;

  /**
   * onSignal receives short-lived notices: the signals of other members, such
   * as "typing", the read markers of other members, and the presence of the
   * users in {@link Subscription.watchPresence}. Unlike events, signals are
   * lost while there is no connection.
   */
  onSignal?: (signal: Signal) => void;

  /**
   * onStream is called whenever a node starts a new stream for the
   * subscription. Signals may have been lost before that, so a program that
   * shows the read markers of members has to read them again.
   */
  onStream?: () => void;
}

/**
 * Subscription is a sequence of events. While a program reads the sequence, the
 * presence of the user is online, or away if the page is hidden or
 * {@link Client.background} is set.
 */
export interface Subscription extends AsyncGenerator<Event, void, undefined> {
  /**
   * The position at which a later subscription continues without a gap: the
   * cursor of the last event that the program has received, or the start of the
   * subscription. Without {@link EventOptions.cursor}, it is "" until
   * {@link EventOptions.onLive} is first called with true, so store it there.
   */
  readonly cursor: string;

  /**
   * watchPresence replaces the set of users whose presence
   * {@link EventOptions.onSignal} receives. For each user, onSignal first
   * receives the current presence, and then each change. The same presence may
   * arrive twice.
   *
   * The names are those of Account.name. More than 500 names cause a
   * RangeError.
   */
  watchPresence(users: Iterable<string>): void;
}

/**
 * Client calls a chat cluster.
 *
 * It sends each call to one node, and retries the call at another node if the
 * first node cannot serve it. Each call that changes data has an operation ID,
 * so a retried call takes effect only once. The client gives up after 30
 * seconds, unless a large response is still arriving. The call option timeoutMs
 * sets a fixed limit.
 *
 * While the program reads {@link Client.events}, one WebSocket carries the
 * events, the signals and the calls. Otherwise, and wherever a socket does not
 * work, the client uses HTTP.
 *
 * The message of an error is meant for users. Programs use {@link reason} and
 * {@link retryable}. A call that the program aborts rejects with the reason of
 * its AbortSignal.
 *
 * A call never acts as a user who has logged in after its start. A writer, a
 * search, an export or a mirror then ends with UNAUTHENTICATED.
 */
export class Client {
  /** The tag keeps Vue from using a proxy, which would lack the private fields. */
  readonly [Symbol.toStringTag] = "Client";

  /** The methods for accounts and sessions. */
  readonly accounts: Service<typeof AccountService>;

  /** The methods for rooms and their members. */
  readonly rooms: Service<typeof RoomService>;

  /** The methods for messages, reactions and read markers. */
  readonly messages: Service<typeof MessageService>;

  /** The methods for the status and the settings of the cluster. */
  readonly cluster: Service<typeof ClusterService>;

  /** The methods that upload, show and download files. */
  readonly files: Files;

  /**
   * sendSignal sends a short-lived notice, such as "typing", to the other
   * members of a room. They receive it in {@link EventOptions.onSignal}.
   */
  readonly sendSignal: Service<typeof EventService>["sendSignal"];

  #session = new Session();
  #transport: FailoverTransport;
  #endpoints: string[];

  /**
   * The constructor opens no connection. It throws a TypeError if
   * {@link Options.endpoints} is empty, or has an invalid URL. It throws a
   * ChatError with the reason TLS_REQUIRED if others could read the token.
   */
  constructor(o: Options = {}) {
    this.#endpoints = (o.endpoints ?? ["/chat"]).map(toAbsoluteURL);
    if (!this.#endpoints.length) throw new TypeError("endpoints is empty; it needs the URL of at least one node");

    if (typeof o.token === "function") this.#session.source = new TokenSource(o.token);
    else this.#session.token = o.token ?? "";
    this.#session.user = o.user ?? "";

    const exposed = o.trustedNetwork ? undefined : this.#endpoints.find(isExposed);
    if (exposed && o.token) throw tlsRequired(exposed);
    this.#transport = new FailoverTransport(new EndpointList(this.#endpoints), this.#session, exposed, o.fetch);

    this.accounts = createClient(AccountService, this.#transport);
    this.rooms = createClient(RoomService, this.#transport);
    this.messages = createClient(MessageService, this.#transport);
    this.cluster = createClient(ClusterService, this.#transport);
    this.files = new Files(this.#transport);
    this.sendSignal = createClient(EventService, this.#transport).sendSignal;
  }

  /**
   * The token of the session, or "" if there is none. Keep the token secret.
   * accounts.changePassword replaces the token, so store it again afterwards.
   */
  get token(): string {
    return this.#session.token;
  }

  /**
   * The push token that this client has stored with accounts.updateSession, or
   * "". A logout removes it. If the application manages the users, store the
   * token at each start, because it identifies the device.
   */
  get pushToken(): string {
    return this.#session.pushToken;
  }

  /**
   * Whether the app is in the background. A user who is online gets no
   * notifications, so a mobile app sets this field whenever its state changes.
   *
   * While the field is true, the subscriptions and mirrors of this client
   * continue, but count as away. A web page need not set the field, because the
   * client knows when the page is hidden.
   */
  get background(): boolean {
    return this.#transport.visibility.background;
  }

  set background(value: boolean) {
    this.#transport.visibility.background = value;
  }

  /**
   * The transport of all calls. It selects the node, and adds the token and the
   * operation ID. createAdminClient builds its client on this transport.
   */
  get transport(): Transport {
    return this.#transport;
  }

  /**
   * Whether a node has said that it cannot make changes: the cluster elects, or
   * the last change has failed with NO_LEADER.
   *
   * @internal
   */
  get lacksLeader(): boolean {
    const { isRunning, blocksChanges } = this.#session.election;
    return isRunning || blocksChanges;
  }

  /**
   * waitForElection returns when the client no longer holds its changes back.
   *
   * @internal
   */
  waitForElection(): Promise<void> {
    return this.#session.election.wait();
  }

  /**
   * expectUser sets {@link Options.user} for all later attempts.
   *
   * @internal
   */
  expectUser(user: string) {
    this.#session.user = user;
  }

  /** The absolute URLs of {@link Options.endpoints}. */
  get endpoints(): readonly string[] {
    return this.#endpoints;
  }

  /**
   * The time of the cluster, as in Date.now. Compare the times of messages with
   * it, because the clock of the device may be wrong. The client learns it from
   * a login and from its subscriptions.
   */
  get time(): number {
    return this.#session.time;
  }

  /**
   * updateCredentials replaces the options token and fetch with new ones for the
   * same user, as after a token refresh. Calls, subscriptions and mirrors
   * continue.
   *
   * It returns false, and changes nothing, if the client would have to
   * authenticate in another way, such as with a function in place of a string.
   * Create a new client then.
   */
  updateCredentials({ token, fetch }: Pick<Options, "token" | "fetch">): boolean {
    const { source } = this.#session;
    const isSameKind = typeof token === "function" ? !!source : !source && !token === !this.token;
    if (!isSameKind || !fetch !== !this.#transport.fetch) return false;

    if (typeof token === "function") source!.setFunction(token);
    else this.#session.refresh(token ?? "");
    this.#transport.fetch = fetch;
    return true;
  }

  /** login starts a session, which all later calls use. */
  async login(name: string, password: string): Promise<Account> {
    const { token, account, source } = this.#session;
    if (token && !account && !source) await this.#learnAccount(token);

    return this.#startSession(await this.accounts.login({ name, password }));
  }

  /**
   * #learnAccount asks whose token the client has got from its options. A
   * retried login needs that name, and cannot ask later, because its first
   * attempt ends the session. After a failure, the name stays unknown.
   */
  async #learnAccount(token: string) {
    const own = await this.accounts.getOwnAccount({}, { timeoutMs: 10_000 }).catch(() => {});
    if (own?.account && token === this.token) this.#session.account = own.account.name;
  }

  /**
   * loginAsGuest creates an account with a random name, and starts the only
   * session of that account. A guest has no password, so whoever loses the
   * token loses the account.
   *
   * The call fails with the reason REGISTRATION_CLOSED unless
   * Settings.guestsAllowed is true.
   */
  async loginAsGuest(displayName = ""): Promise<Account> {
    return this.#startSession(await this.accounts.createGuest({ displayName }));
  }

  #startSession({ token, account, serverTime }: LoginResponse | CreateGuestResponse): Account {
    this.#session.start(token, account!.name);
    this.#session.updateClock(serverTime);
    return account!;
  }

  /**
   * logout ends the session on all nodes, and in all tabs that use the session.
   * The subscriptions and mirrors of this client end with UNAUTHENTICATED, even
   * if the application still accepts the token. logout also succeeds if the
   * session has already ended.
   */
  async logout(): Promise<void> {
    const login = this.#session.bind();
    try {
      await this.accounts.logout({});
    } catch (err) {
      // If an earlier attempt of this call has ended the session, the error is
      // UNKNOWN_OUTCOME, and its cause is UNAUTHENTICATED.
      const cause = err instanceof ChatError ? err.cause : undefined;
      if (reason(err) !== "UNAUTHENTICATED" && reason(cause) !== "UNAUTHENTICATED") throw err;
      login.end();
    }
  }

  /**
   * stream returns a writer for a message that readers see while it grows, such
   * as the answer of a language model. Only bots may stream. The draft has the
   * other fields of the message, and its text is the beginning. Nothing is sent
   * before the first write.
   */
  stream(target: StreamTarget, draft: StreamDraft = {}): MessageWriter {
    return new MessageWriter(this.#bindMessages(), target, draft);
  }

  /** #bindMessages returns methods that fail once the current login is over. */
  #bindMessages(): Service<typeof MessageService> {
    const login = this.#session.bind();
    return createClient(MessageService, {
      unary: async (...args) => {
        login.check();
        return this.#transport.unary(...args);
      },
      stream: this.#transport.stream,
    });
  }

  /**
   * search yields the results of MessageService.SearchMessages, newest first.
   * It reads one page at a time while the program iterates. The call option
   * timeoutMs applies to each page.
   */
  search(query: MessageInitShape<typeof SearchMessagesRequestSchema>, o?: CallOptions): AsyncGenerator<Message, void> {
    return searchPages(this.#bindMessages(), query, o);
  }

  /**
   * export returns the data of the user as a file with one ExportRecord in JSON
   * on each line. It reads the data in pages, and the call option timeoutMs
   * applies to each page.
   */
  async export(o?: CallOptions): Promise<Blob> {
    return (await exportRecords(this, this.#session.bind(), o)).lines;
  }

  /**
   * exportZip returns a ZIP archive with the result of export as account.jsonl,
   * and with the avatar and the files of the user's messages as files/ID-NAME.
   * missing.txt lists files that are corrupt, or were deleted meanwhile.
   */
  exportZip(o?: CallOptions): Promise<Blob> {
    return exportZip(this, this.#session.bind(), o);
  }

  /**
   * newOperationId returns an ID for one operation.
   *
   * The client gives each call a new ID, so a request that the program itself
   * retries would take effect twice. To prevent that, put an ID into the
   * request and store the request. The program can then retry the request for
   * 24 hours, also after a reload of the page.
   */
  newOperationId(): string {
    return createOperationId(this.#session.time);
  }

  /**
   * events yields the events of the session in order, and each event once. If
   * the connection or the node fails, the subscription continues on another
   * node at the same position.
   *
   * The subscription keeps the session that the client has at the time of this
   * call, even after a later login to another account. It throws an error when
   * that session ends, unless this client has replaced the session, for example
   * with accounts.changePassword. It continues after a restore of the cluster,
   * and throws OTHER_CLUSTER only if the restore has lost its position.
   */
  events(o: EventOptions = {}): Subscription {
    const request = new SignalRequest((signals, isNewStream) =>
      // Other tabs may share the stream, so an exception in a callback of the
      // program must not end it. The callbacks therefore run in a microtask.
      queueMicrotask(() => {
        if (o.signal?.aborted) return;
        if (isNewStream) o.onStream?.();
        for (const signal of signals) {
          if (!o.signal?.aborted && request.includes(signal)) o.onSignal?.(signal);
        }
      }),
    );
    request.update({ roomSignals: !!o.onSignal });

    const watchPresence = (users: Iterable<string>) => request.update({ presenceUsers: toPresenceUsers(users) });
    const { source, loggedOut } = this.#session;
    const setCursor = (cursor: string) => {
      subscription.cursor = cursor;
    };
    const events = this.#readEvents(o, source ?? this.token, loggedOut, request, setCursor);
    const subscription = Object.assign(events, { watchPresence, cursor: typeof o.cursor === "string" ? o.cursor : "" });
    return subscription;
  }

  async *#readEvents(
    o: EventOptions,
    token: string | TokenSource,
    loggedOut: AbortSignal,
    request: SignalRequest,
    setCursor: (cursor: string) => void,
  ): AsyncGenerator<Event, void, undefined> {
    const start = await untilAborted(Promise.resolve(o.cursor), o.signal).catch((err) => {
      if (!o.signal?.aborted) throw err;
      return "";
    });
    if (o.signal?.aborted) return;
    if (start) setCursor(start);

    const { visibility } = this.#transport;
    const updateAway = () => request.update({ away: visibility.isHidden });
    updateAway();

    let live = start ? undefined : false;
    const setLive = (now: boolean) => {
      if (now !== live) o.onLive?.(now);
      live = now;
    };

    let wasAccepted = false;
    const open = (options: SubscriptionOptions) =>
      subscribe(this.#transport, token, {
        ...options,
        wasAccepted,
        onLost(cause) {
          // This callback runs in a microtask, like those in events.
          queueMicrotask(() => {
            if (!o.signal?.aborted) o.onError?.(cause);
          });
          options.onLost(cause);
        },
      });
    const options = {
      signal: o.signal ? anySignal(o.signal, loggedOut) : loggedOut,
      request,
      onLost: () => setLive(false),
    };

    const unsubscribe = visibility.subscribe(updateAway);
    try {
      for (let cursor = start ?? ""; ;) {
        try {
          for await (const frame of this.#readFrames(token, { ...options, cursor }, open)) {
            if (o.signal?.aborted) return;
            if (!cursor) setCursor(frame.events.length ? cursorBefore(frame.events[0].cursor) : frame.cursor);
            wasAccepted = true;
            setLive(true);

            for (const event of frame.events) {
              if (o.signal?.aborted) return;
              // A newer node may send kinds of events that this client does not
              // know.
              if (!event.kind.case) continue;

              setCursor(event.cursor);
              yield event;
            }
            if (!cursor || isAfter(frame.cursor, cursor)) cursor = frame.cursor;
          }
          break;
        } catch (err) {
          if (typeof token !== "string") throw err;
          token = await this.#session.successor(token, err);
          if (!token) throw err;
        }
      }

      if (loggedOut.aborted && !o.signal?.aborted) throw new ChatError("UNAUTHENTICATED", "this client has logged out");
    } finally {
      unsubscribe();
    }
  }

  #readFrames(
    token: string | TokenSource,
    options: SubscriptionOptions,
    open: Subscribe,
  ): AsyncGenerator<SubscribeResponse> {
    // The tokens of a function differ between the tabs.
    const owner = (typeof token === "string" && token) || this.#session.user;
    if (!canShare() || !owner) return open(options);

    // An open tab may run another version of this client. The number in the
    // name keeps such tabs apart: raise it when the protocol between the tabs
    // changes.
    const name = JSON.stringify(["chat", 3, owner, ...this.#endpoints.toSorted()]);
    const stream = new SharedStream(name, open, options, (frame) => this.#session.updateFromFrame(frame));
    return subscribeShared(stream, open, options);
  }
}

async function* searchPages(
  messages: Service<typeof MessageService>,
  query: MessageInitShape<typeof SearchMessagesRequestSchema>,
  o?: CallOptions,
): AsyncGenerator<Message, void> {
  const request = { ...query };
  let found = 0;
  do {
    // Each page has to look into all rooms of the user, so a long search takes larger pages.
    request.pageSize = query.pageSize || Math.min(Math.max(found, 50), 500);
    const page = await messages.searchMessages(request, o);
    found += page.messages.length;
    for (const message of page.messages) {
      throwIfAborted(o?.signal);
      yield message;
    }
    request.pageToken = page.nextPageToken;
  } while (request.pageToken);
}

function toAbsoluteURL(url: string): string {
  const base = globalThis.location?.href; // Node.js has no location
  try {
    return new URL(url, base).href.replace(/\/$/, "");
  } catch {
    throw new TypeError(`endpoint "${url}" is not a URL such as "https://node1.example/chat"`);
  }
}
