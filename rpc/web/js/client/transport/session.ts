import { timestampMs, type Timestamp } from "@bufbuild/protobuf/wkt";
import { clusterOf, indexOf } from "../base/cursor.ts";
import { ChatError, reason } from "../base/errors.ts";
import type { SubscribeResponse } from "../../gen/raftchat/v1/event_pb.ts";
import type { Checkpoint } from "./checkpoint.ts";
import { Election } from "./election.ts";
import type { TokenSource } from "./renewal.ts";

/** Login lasts until the client logs out, or logs in as another user. */
export interface Login {
  /** check throws if new calls of the client no longer belong to this login. */
  check(): void;

  /** end aborts its loggedOut, and makes the client forget its token. */
  end(): void;
}

/** Session is the state that all calls of a client share. */
export class Session {
  /** The source of the tokens, while the client uses a token function. */
  source?: TokenSource;

  /** The name of the user whom the application must identify, or "". */
  user = "";

  /** The name of the account of the token, or "" if it is unknown. */
  account = "";

  /** The push token that the last call of UpdateSession has stored, or "". */
  pushToken = "";

  /** The ID of the cluster, or "" until a frame has told it. */
  cluster = "";

  /** These functions get the account of a new login, before any call uses it. */
  readonly onLogin = new Set<(account: string) => void>();

  readonly election = new Election();

  #token = "";
  #login = new AbortController();

  /** The results of trackReplacement, by the old token. */
  #successors = new Map<string, Promise<string>>();

  /** The log index of the newest state that this client has seen. */
  #lastIndex = 0;

  /** The time of the cluster minus the time of this device, in milliseconds. */
  #clockOffset = 0;

  /** The current token. Setting it ends the use of the token function. */
  get token(): string {
    return this.source?.token ?? this.#token;
  }

  set token(token: string) {
    if (this.source) this.source.closed = true;
    this.source = undefined;
    this.#token = token;
  }

  /**
   * This signal aborts when the client logs out. The application may accept a
   * token even after that, so the client must end its subscriptions itself.
   */
  get loggedOut(): AbortSignal {
    return this.#login.signal;
  }

  /** start continues with the token of a login. */
  start(token: string, account: string) {
    // After a login to the same account, the transport has set the token.
    if (token !== this.token) {
      for (const f of [...this.onLogin]) f(account);
      this.#login = new AbortController();
    }

    this.token = token;
    this.account = account;
  }

  /**
   * bind returns the current login. Work that outlasts one call needs it,
   * because the client may log in as another user meanwhile.
   */
  bind(): Login {
    const login = this.#login;
    return {
      check: () => {
        if (login !== this.#login) throw new ChatError("UNAUTHENTICATED", "this client has logged out");
      },
      end: () => {
        login.abort();
        if (login === this.#login) this.#clear();
      },
    };
  }

  #clear() {
    this.#login = new AbortController();
    this.token = "";
    this.account = "";
    this.pushToken = "";
  }

  /**
   * The time of the cluster in milliseconds. The cluster checks the time in
   * operation IDs, and the clock of this device may be wrong.
   */
  get time(): number {
    return Date.now() + this.#clockOffset;
  }

  /**
   * The checkpoint of a call that begins now, in a client without a mirror. The
   * call cannot mean a message that is newer than the call itself.
   */
  get checkpoint(): Checkpoint | undefined {
    return this.cluster ? { cluster: this.cluster, time: this.time } : undefined;
  }

  /**
   * trackReplacement announces a call that may replace the session of a token.
   * The promise has the new token, or "" if the session was not replaced. The
   * retry of a finished call returns the same token, which replaces nothing.
   */
  trackReplacement(token: string, call: Promise<string>) {
    const earlier = this.#successors.get(token);
    const successor = call
      .catch(() => "")
      .then(async (next) => {
        if (next && next !== token) return next;
        return (await earlier) ?? "";
      });
    this.#successors.set(token, successor);
  }

  /**
   * refresh continues with another token of the same user. Running calls and
   * subscriptions change to it when their token is rejected.
   */
  refresh(token: string) {
    if (token === this.token) return;
    this.#successors.delete(token); // which could close a cycle
    this.#successors.set(this.token, Promise.resolve(token));
    this.token = token;
  }

  /**
   * successor returns the token with which to retry a call that has failed with
   * err, or "" if err has another cause than the replacement of the session. A
   * node can reject the old token before the new one has arrived.
   */
  async successor(token: string, err: unknown): Promise<string> {
    if (reason(err) !== "UNAUTHENTICATED") return "";
    return (await this.#successors.get(token)) ?? "";
  }

  /**
   * headers returns the headers of a call, with the token and the expected
   * user. It also adds the newest log index, so that a read includes everything
   * that this client has seen, whichever node responds.
   */
  headers(token: string, init?: HeadersInit): Headers {
    const h = new Headers(init);
    if (token) h.set("Authorization", `Bearer ${token}`);
    if (this.user) h.set("Chat-User", encodeURIComponent(this.user));
    if (this.#lastIndex && !h.has("Chat-Consistency")) h.set("Chat-Index", String(this.#lastIndex));
    return h;
  }

  updateIndex(index: number) {
    if (index > this.#lastIndex) this.#lastIndex = index;
  }

  updateClock(t: Timestamp | undefined) {
    if (t) this.#clockOffset = timestampMs(t) - Date.now();
  }

  /**
   * updateFromFrame must be called as soon as a frame arrives, because it
   * compares the time in the frame with the clock of this device.
   */
  updateFromFrame(frame: SubscribeResponse) {
    this.cluster = clusterOf(frame.cursor);
    this.updateIndex(indexOf(frame.cursor));
    this.updateClock(frame.serverTime);
    this.election.record(frame.electing);
  }
}
