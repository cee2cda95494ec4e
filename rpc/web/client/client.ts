import { toJsonString, type MessageInitShape } from "@bufbuild/protobuf";
import { createClient, type CallOptions, type Client as Service, type Transport } from "@connectrpc/connect";
import { EndpointList } from "./endpoints.ts";
import { ChatError, reason } from "./errors.ts";
import { AccountService, ExportRecordSchema, type Account, type CreateGuestResponse, type LoginResponse } from "./gen/chat/v1/account_pb.ts";
import { ClusterService } from "./gen/chat/v1/cluster_pb.ts";
import { EventService, type Event, type Signal } from "./gen/chat/v1/event_pb.ts";
import { MessageService, type Message, type SearchMessagesRequestSchema } from "./gen/chat/v1/message_pb.ts";
import { RoomService } from "./gen/chat/v1/room_pb.ts";
import { createOperationId } from "./operation.ts";
import { Session } from "./session.ts";
import { canShare, SharedStream, subscribeShared } from "./sharedstream.ts";
import { maxPresenceUsers, SignalRequest } from "./signals.ts";
import { subscribe, type SubscriptionOptions } from "./subscription.ts";
import { FailoverTransport } from "./transport.ts";

/** Options configures a Client. */
export interface Options {
  /**
   * URLs of the handler on each node, such as "https://node1.example/chat". Relative URLs are possible. Default: the node from
   * which the page has loaded client.js; with the npm package, "/chat" on the server of the page.
   */
  endpoints?: string[];
  /** Token of an earlier login, or of the host program. Without a token, the cookies of the page authenticate calls. */
  token?: string;
  /**
   * Name of the user whom the cookies authenticate. With it, calls fail with UNAUTHENTICATED if the cookies belong to another
   * user, and the tabs of the user share one connection for events.
   */
  user?: string;
}

/** EventOptions configures Client.events. */
export interface EventOptions {
  /** Event.cursor of the last event that the program has processed. Without a cursor, only new events follow. */
  cursor?: string;
  /** Ends the sequence. */
  signal?: AbortSignal;
  /**
   * Called with true when a node has accepted the subscription, and with false when the connection is lost. Until the next
   * true, no events arrive; they follow later.
   */
  onLive?: (live: boolean) => void;
  /**
   * Receives short-lived notices: the signals of other members, such as "typing", their read markers, and the presence of the
   * users of Subscription.watchPresence. Unlike events, signals are lost while there is no connection.
   */
  onSignal?: (signal: Signal) => void;
  /** Called at the start of each stream from a node. Signals before it may be lost, so read the markers of members again. */
  onStream?: () => void;
}

/** Subscription is a sequence of events. While a program reads it, the user is online, or away if the page is hidden. */
export interface Subscription extends AsyncGenerator<Event, void, undefined> {
  /**
   * watchPresence replaces the users whose presence EventOptions.onSignal receives: first the current one, and then each
   * change. The same presence may arrive twice. Names are as in Account.name. More than 500 of them cause a RangeError.
   */
  watchPresence(users: Iterable<string>): void;
}

/**
 * Client calls a chat cluster. It sends each call to one node, and to another one if that node cannot serve it. Calls that
 * change data have an operation ID, so that they take effect once. A call ends after 30 s, or after the option timeoutMs.
 *
 * Errors have a message for people. See reason and retryable for programs. A call that the program aborts rejects with the
 * reason of its AbortSignal.
 */
export class Client {
  /** Accounts and sessions. */
  readonly accounts: Service<typeof AccountService>;
  /** Rooms and their members. */
  readonly rooms: Service<typeof RoomService>;
  /** Messages, reactions and read markers. */
  readonly messages: Service<typeof MessageService>;
  /** State and settings of the cluster. */
  readonly cluster: Service<typeof ClusterService>;
  /** sendSignal sends a short-lived notice, such as "typing", to the other members of a room. See EventOptions.onSignal. */
  readonly sendSignal: Service<typeof EventService>["sendSignal"];

  #session = new Session();
  #transport: FailoverTransport;
  #endpoints: string[];

  constructor(o: Options = {}) {
    this.#endpoints = (o.endpoints ?? ["/chat"]).map(toAbsoluteURL);
    if (!this.#endpoints.length) throw new TypeError("endpoints is empty; it needs the URL of at least one node");
    this.#session.token = o.token ?? "";
    this.#session.user = o.user ?? "";
    this.#transport = new FailoverTransport(new EndpointList(this.#endpoints), this.#session);
    this.accounts = createClient(AccountService, this.#transport);
    this.rooms = createClient(RoomService, this.#transport);
    this.messages = createClient(MessageService, this.#transport);
    this.cluster = createClient(ClusterService, this.#transport);
    this.sendSignal = createClient(EventService, this.#transport).sendSignal;
  }

  /** Token of the session, or "" without one. Keep it secret. */
  get token(): string {
    return this.#session.token;
  }

  /** Transport of all calls, which adds the token and operation IDs, and selects the node. createAdminClient uses it. */
  get transport(): Transport {
    return this.#transport;
  }

  /** login starts a session, which all later calls use. */
  async login(name: string, password: string): Promise<Account> {
    return this.#startSession(await this.accounts.login({ name, password }));
  }

  /**
   * loginAsGuest creates an account with a random name, and starts its only session. The account has no password, so it is lost
   * with the token. Without Settings.guestsAllowed, the call fails with the reason REGISTRATION_CLOSED.
   */
  async loginAsGuest(displayName = ""): Promise<Account> {
    return this.#startSession(await this.accounts.createGuest({ displayName }));
  }

  #startSession({ token, account, serverTime }: LoginResponse | CreateGuestResponse): Account {
    this.#session.token = token;
    this.#session.updateClock(serverTime);
    return account!;
  }

  /** logout ends the session on all nodes, and in all tabs that use it. It succeeds if the session has already ended. */
  async logout(): Promise<void> {
    try {
      await this.accounts.logout({});
    } catch (err) {
      const cause = err instanceof ChatError ? err.cause : undefined; // an earlier attempt of this call has ended the session
      if (reason(err) !== "UNAUTHENTICATED" && reason(cause) !== "UNAUTHENTICATED") throw err;
    }
    this.#session.token = "";
  }

  /**
   * search yields the results of MessageService.SearchMessages, newest first. It reads one page at a time while the program
   * iterates. The option timeoutMs applies to each page.
   */
  async *search(query: MessageInitShape<typeof SearchMessagesRequestSchema>, o?: CallOptions): AsyncGenerator<Message, void> {
    const request = { ...query };
    do {
      const page = await this.messages.searchMessages(request, o);
      yield* page.messages;
      request.pageToken = page.nextPageToken;
    } while (request.pageToken);
  }

  /** export returns the data of the user, with one ExportRecord in JSON on each line. The option timeoutMs applies to each page. */
  async export(o?: CallOptions): Promise<Blob> {
    const parts: Blob[] = [];
    for (let pageToken = ""; ; ) {
      const page = await this.accounts.exportAccount({ pageToken }, o);
      parts.push(new Blob(page.records.map((record) => `${toJsonString(ExportRecordSchema, record)}\n`)));
      if (!(pageToken = page.nextPageToken)) return new Blob(parts, { type: "application/jsonl" });
    }
  }

  /**
   * newOperationId returns an ID for one operation. A program that stores the ID with its request can repeat the request for
   * 24 hours, also after a reload of the page, and it takes effect once.
   */
  newOperationId(): string {
    return createOperationId(this.#session.time);
  }

  /**
   * events yields the events of the session in order, each once. If the connection or the node fails, it continues on another
   * node at the same position. A later login does not change it. It throws an error when the session ends.
   */
  events(o: EventOptions = {}): Subscription {
    const request = new SignalRequest((signals, isNewStream) =>
      // An exception of the program must not end the stream, which other tabs may share.
      queueMicrotask(() => {
        if (isNewStream) o.onStream?.();
        for (const signal of signals) if (request.includes(signal)) o.onSignal?.(signal);
      }),
    );
    request.update({ roomSignals: !!o.onSignal });
    const watchPresence = (users: Iterable<string>) => request.update({ presenceUsers: toPresenceUsers(users) });
    return Object.assign(this.#readEvents(o, this.token, request), { watchPresence });
  }

  async *#readEvents(o: EventOptions, token: string, request: SignalRequest): AsyncGenerator<Event, void, undefined> {
    const updateAway = () => request.update({ away: !!globalThis.document?.hidden }); // Node.js has no document
    updateAway();
    let live = false;
    const setLive = (now: boolean) => {
      if (now !== live) o.onLive?.(now);
      live = now;
    };
    const open = (options: SubscriptionOptions) => subscribe(this.#transport, token, options);
    const options = { cursor: o.cursor, signal: o.signal ?? new AbortController().signal, request, onLost: () => setLive(false) };
    let frames;
    if (canShare() && (token || this.#session.user)) {
      // The number changes with the protocol between the tabs, because an open tab may run an earlier version.
      const name = JSON.stringify(["chat", 2, token || this.#session.user, ...this.#endpoints.toSorted()]);
      const stream = new SharedStream(name, open, options, (frame) => this.#session.updateFromFrame(frame));
      frames = subscribeShared(stream, open, options);
    } else {
      frames = open(options);
    }
    globalThis.document?.addEventListener("visibilitychange", updateAway);
    try {
      for await (const frame of frames) {
        setLive(true);
        for (const event of frame.events) if (event.kind.case) yield event; // newer nodes may have other kinds
      }
    } finally {
      globalThis.document?.removeEventListener("visibilitychange", updateAway);
    }
  }
}

function toPresenceUsers(users: Iterable<string>): string[] {
  const names = [...new Set(users)].filter((name) => name.length <= 64); // no account has a longer one
  if (names.length > maxPresenceUsers) throw new RangeError(`cannot watch ${names.length} users; the limit is ${maxPresenceUsers}`);
  return names.sort();
}

function toAbsoluteURL(url: string): string {
  const base = globalThis.location?.href; // Node.js has none
  if (!URL.canParse(url, base)) throw new TypeError(`endpoint "${url}" is not a URL such as "https://node1.example/chat"`);
  return new URL(url, base).href.replace(/\/$/, "");
}
