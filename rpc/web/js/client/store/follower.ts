import { create } from "@bufbuild/protobuf";
import type { Client, Subscription } from "../api/client.ts";
import type { Account, GetOwnAccountResponse, Presence } from "../../gen/raftchat/v1/account_pb.ts";
import type { Event, Signal } from "../../gen/raftchat/v1/event_pb.ts";
import { TargetSchema, type Message } from "../../gen/raftchat/v1/message_pb.ts";
import { anySignal } from "../base/abort.ts";
import { clusterOf, isAfter } from "../base/cursor.ts";
import { ChatError, isRejectedByApplication, reason } from "../base/errors.ts";
import { sleep } from "../base/sleep.ts";
import { CheckpointTracker, hasMoved, hasSurvived, type Checkpoint } from "../transport/checkpoint.ts";
import type { FailoverTransport } from "../transport/transport.ts";
import { listThreads } from "./calls.ts";
import { FirstReads, type FirstPage } from "./firstreads.ts";
import { toTarget } from "./mirroredroom.ts";
import type { MirrorOptions } from "./mirroroptions.ts";
import type { MirrorParts } from "./mirrorparts.ts";

/**
 * After a restore, all clients load their rooms again. Each one first waits for
 * a random part of this many milliseconds.
 */
const reloadSpread = 500;

/** The range of the milliseconds between two requests for a missing storage key. */
const minKeyDelay = 1000;
const maxKeyDelay = 60_000;

/** MirrorStatus has the fields of a Mirror that its follower keeps current. */
interface MirrorStatus {
  readonly user: string;
  state: "loading" | "connecting" | "live" | "lost" | "ended";
  error?: unknown;
  account?: Account;
  blocked: readonly string[];
  rollbacks: number;
}

/**
 * ClusterFollower owns the subscription of a Mirror. It loads the copy, passes
 * events and signals to the parts, and begins anew after a restore or a move.
 * Mirror describes the methods that it shares with this class.
 */
export class ClusterFollower {
  #client: Client;
  #transport: FailoverTransport;
  #closed: AbortController;
  #parts: MirrorParts;
  #status: MirrorStatus;
  #onStorageKey: MirrorOptions["onStorageKey"];
  #keyRetries?: AbortController; // see retryStorageKey

  #firstReads?: FirstReads; // until their first use
  #events?: Subscription;
  #position = ""; // up to which the listeners have received the events
  #tracker?: CheckpointTracker;
  #presences = new Map<string, Presence | undefined>();
  #connection: "connecting" | "live" | "lost" = "connecting";

  /** The constructor starts to follow the cluster, until closed aborts. */
  constructor(client: Client, o: MirrorOptions, closed: AbortController, parts: MirrorParts, status: MirrorStatus) {
    const { signal } = closed;
    this.#client = client;
    this.#transport = client.transport as FailoverTransport;
    this.#closed = closed;
    this.#parts = parts;
    this.#status = status;
    this.#onStorageKey = o.onStorageKey;
    this.#firstReads = o.firstReads ?? new FirstReads(client, signal);
    this.#firstReads.begin(undefined, o.rooms || undefined);

    // No event tells an invited user that the room is deleted.
    const { onMissingRoom, session, trackers } = this.#transport;
    const check = (roomId: string) => {
      if (this.#parts.store.get(roomId)) this.#parts.rooms.reload(roomId);
    };
    onMissingRoom.add(check);

    // The unsent messages and the read markers must not go out as another user.
    const checkLogin = (account: string) => {
      if (account !== this.#status.user) this.end(new ChatError("UNAUTHENTICATED", "this client has logged out"));
    };
    session.onLogin.add(checkLogin);

    signal.addEventListener("abort", () => {
      onMissingRoom.delete(check);
      session.onLogin.delete(checkLogin);
      trackers.delete(this.#tracker!);
    });

    this.#run().catch((err) => this.end(err));
  }

  get checkpoint(): Checkpoint | undefined {
    return this.#tracker?.checkpoint;
  }

  /** advanceCheckpoint takes messages that have come from the cluster. */
  advanceCheckpoint(messages: readonly Message[]) {
    this.#tracker?.add(messages);
  }

  hasSurvived(checkpoint: Checkpoint, key: string, seq: bigint): Promise<boolean> {
    if (hasMoved(checkpoint, this.checkpoint)) return Promise.resolve(false);

    const named = { target: create(TargetSchema, toTarget(key)), replyTo: seq };
    return this.#parts.tasks.retry(() => hasSurvived(this.#transport, checkpoint, named));
  }

  presence(user: string): Presence | undefined {
    return this.#presences.get(user);
  }

  watchPresence(users: Iterable<string>) {
    const presences = new Map([...users].map((user) => [user, this.presence(user)]));
    this.#events!.watchPresence(presences.keys());
    this.#presences = presences;
  }

  /** #run follows one cluster after the other, until the mirror is closed. */
  async #run() {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      try {
        await this.#followCluster();
      } catch (err) {
        if (reason(err) !== "OTHER_CLUSTER") throw err;
        this.#position = ""; // The restore has lost it.
      }
      if (signal.aborted) return;

      this.#setLive(false);
      await sleep(Math.random() * reloadSpread, signal);
    }
  }

  /** #followCluster loads the copy, and applies events until a restore. */
  async #followCluster() {
    // A stream needs up to four round trips to open, so the rooms do not wait
    // for it. No change is missing, because the stream starts at the cursor of
    // the first page or earlier, and all other responses include that cursor.
    const page = this.#readFirstPage();
    const replaced = new AbortController();
    const load = async () => {
      await this.#loadAll(await page);
      this.#tracker!.replaced.signal.addEventListener("abort", () => replaced.abort());
      await this.#loadFirstRoom(await page);
    };
    this.#parts.tasks.run(load).catch((err) => this.end(err));

    this.#events = this.#client.events({
      cursor: page.then(({ cursor }) => this.#resumeUpTo(cursor)),
      signal: anySignal(this.#closed.signal, replaced.signal),
      onLive: (live) => {
        this.#setLive(live);
        if (live) void this.#parts.tasks.run(() => this.#checkCluster());
      },
      onError: (err) => this.#setError(err),
      onSignal: (s) => this.#applySignal(s),
      onStream: () => void this.#reloadMarkers(),
    });
    this.#events.watchPresence(this.#presences.keys());

    for await (const event of this.#events) {
      const isNew = isAfter(event.cursor, (await page).cursor);
      const isCurrent = await this.#parts.tasks.run(async () => {
        if (!this.#checkCluster()) return false;
        if (isNew) await this.#apply(event);
        return true;
      });
      if (!isCurrent) return;

      this.#position = event.cursor;
      this.#parts.store.notify(event);
    }
  }

  /**
   * #resumeUpTo returns the cursor of a new subscription, given that of the first
   * page. After a restore, the listeners still need the events before that page.
   */
  #resumeUpTo(pageCursor: string): string {
    if (!this.#position || isAfter(this.#position, pageCursor)) this.#position = pageCursor;
    return this.#position;
  }

  /**
   * #checkCluster reports whether the frames come from the cluster of the copy,
   * and otherwise starts a reload. A subscription continues after a restore, but
   * the copy may hold messages that were newer than its cursor, and are lost.
   */
  #checkCluster(): boolean {
    const isSame = this.#transport.session.cluster === this.checkpoint?.cluster;
    if (!isSame) this.#tracker?.replaced.abort();
    return isSame;
  }

  /**
   * #reloadMarkers reads the markers that have moved before a new stream. All pages
   * of a failed leader have one, and their reads would delay the election.
   */
  async #reloadMarkers() {
    await this.#client.waitForElection();
    this.#parts.memberMarkers.reload(this.#parts.store.watched);
  }

  #apply(event: Event) {
    const { kind } = event;
    switch (kind.case) {
      case "accountChanged":
        this.#status.account = kind.value;
        // New privacy settings may hide or show the read markers.
        return this.#parts.memberMarkers.reload(this.#parts.store.watched);
      case "blocksChanged":
        return this.#readFirstPage().then((page) => this.#loadAll(page));
      case "savedChanged":
        return this.#parts.saved.expire();
      case "memberChanged":
        // The list omits the messages that the user cannot read.
        if (kind.value.member?.name === this.#status.user) this.#parts.saved.expire();
    }
    return this.#parts.roomEvents.apply(event);
  }

  #applySignal({ kind }: Signal) {
    switch (kind.case) {
      case "presence":
        this.#presences.set(kind.value.user, kind.value);
        return this.#parts.store.notify();
      case "userSignal":
        if (kind.value.name !== "typing" || this.#status.blocked.includes(kind.value.user)) return;
        return this.#parts.typing.addUser(kind.value.roomId, kind.value.user);
      case "readMarker":
        this.#parts.profiles.noteVisit(kind.value.roomId, kind.value.user);
        return void this.#parts.tasks.run(() =>
          this.#parts.memberMarkers.move(kind.value.roomId, kind.value.user, kind.value.seq),
        );
    }
  }

  #setLive(live: boolean) {
    if (live && this.#status.state !== "ended") this.#status.error = undefined;
    this.#connection = live ? "live" : "lost";
    this.#parts.memberMarkers.start();
    if (this.#status.state === "loading") return;

    this.#setState(this.#connection);
    if (live) this.#parts.outbox.adopt(); // a tab may have closed without a connection
  }

  #readFirstPage(): Promise<FirstPage> {
    return this.#parts.tasks.retry(() => {
      const page = this.#firstReads?.readFirstPage() ?? this.#parts.rooms.readFirstPage(this.#closed.signal);
      this.#firstReads = undefined;
      return page.catch((err) => {
        if (this.#status.state === "loading") this.#setError(err);
        throw err;
      });
    });
  }

  async #loadFirstRoom({ reads, cursor }: FirstPage) {
    const first = await reads?.readRoom(cursor);
    if (!first) return;
    if (!this.#parts.store.get(first.room.id)) this.#parts.rooms.setRoom(first.room, true);
    await this.#parts.messages.setNewest(first.room.id, first.window);
  }

  /**
   * #loadAll stores the first page of rooms, and reads everything else that the
   * mirror holds. The mirror needs that at the start, after a restore, and after a
   * change of the blocked users, which affects all rooms.
   */
  async #loadAll(page: FirstPage) {
    const { accounts } = this.#client;
    const { own: ownAccount, calls } = page.reads ?? {};
    const [threads = [], own, blocked, isRolledBack] = await Promise.all([
      this.#parts.tasks.retryOptional(() => calls?.threads ?? listThreads(this.#client, "")),
      this.#readOwnAccount(ownAccount),
      this.#parts.tasks.retryOptional(() => calls?.blocked ?? accounts.listBlockedAccounts({})),
      this.#isRolledBack(page),
    ]);

    this.#keyRetries?.abort();
    if (own) this.#onStorageKey?.(own.storageKey);
    else if (this.#onStorageKey) this.#retryStorageKey().catch(() => {}); // aborted

    if (isRolledBack) {
      this.#parts.store.clear();
      this.#status.rollbacks++;
    }
    if (this.#isOtherCluster(page)) this.#enterCluster(clusterOf(page.cursor));
    this.#status.account = own?.account;
    this.#status.blocked = blocked?.users ?? [];
    this.#parts.typing.removeUsers(this.#status.blocked);
    this.#parts.rooms.setFirstPage(page, threads);
    this.#parts.saved.expire();

    if (this.#status.state === "loading") {
      if (this.#connection !== "lost") this.#status.error = undefined;
      this.#parts.outbox.adopt();
      this.#setState(this.#connection);
    }
    this.#parts.store.notify();
  }

  /**
   * #readOwnAccount returns an empty response if the application denies the call,
   * and undefined after any other rejection, such as that of a proxy. The account
   * may then have a storage key, so the storage must not begin to work without one.
   */
  async #readOwnAccount(call?: FirstReads["own"]): Promise<Partial<GetOwnAccountResponse> | undefined> {
    try {
      return await this.#parts.tasks.retry(() => call ?? this.#client.accounts.getOwnAccount({}));
    } catch (err) {
      const isDeniedWithStatus = reason(err) === "PERMISSION_DENIED" && isRejectedByApplication(err);
      return reason(err) === "NOT_ALLOWED" || isDeniedWithStatus ? {} : undefined;
    }
  }

  /**
   * A storage keeps nothing until it has its key, so #retryStorageKey asks until
   * it gets a response. It is not a task, because events must not wait for it.
   */
  async #retryStorageKey() {
    this.#keyRetries = new AbortController();
    const signal = anySignal(this.#closed.signal, this.#keyRetries.signal);

    let own: Partial<GetOwnAccountResponse> | undefined;
    for (let delay = minKeyDelay; !own; delay = Math.min(2 * delay, maxKeyDelay)) {
      await sleep(delay * (1 + Math.random() / 2), signal);
      own = await this.#readOwnAccount();
    }
    if (signal.aborted) return;

    this.#onStorageKey!(own.storageKey);
    this.#status.account ??= own.account; // An event may have brought a newer one.
    this.#parts.outbox.adopt();
    this.#parts.store.notify();
  }

  #isOtherCluster({ cursor }: FirstPage): boolean {
    return this.checkpoint?.cluster !== clusterOf(cursor) || this.#tracker!.replaced.signal.aborted;
  }

  /** A restore that has kept the newest message of the copy has kept them all. */
  async #isRolledBack(page: FirstPage): Promise<boolean> {
    const { checkpoint, newest } = this.#tracker ?? {};
    if (hasMoved(checkpoint, { cluster: clusterOf(page.cursor) })) return true;
    if (!newest || !this.#isOtherCluster(page)) return false;
    return !(await this.hasSurvived(checkpoint!, newest.roomId, newest.seq));
  }

  /** #enterCluster makes the calls of the client expect another cluster. */
  #enterCluster(cluster: string) {
    const { trackers } = this.#transport;
    trackers.delete(this.#tracker!);
    this.#tracker = new CheckpointTracker(cluster);
    this.#tracker.add(this.#parts.store.listMessages());
    if (!this.#closed.signal.aborted) trackers.add(this.#tracker);
    this.#parts.outbox.enterCluster(cluster);
  }

  #setError(err: unknown) {
    if (this.#closed.signal.aborted) return;
    this.#status.error = err;
    this.#parts.store.notify();
  }

  /** end closes the mirror with an error. */
  end(err: unknown) {
    if (this.#closed.signal.aborted) return;
    this.#closed.abort();
    this.#status.error = err;
    this.#setState("ended");
  }

  #setState(state: MirrorStatus["state"]) {
    if (state === this.#status.state || this.#status.state === "ended") return;
    this.#status.state = state;
    this.#parts.store.notify();
  }
}
