import { anySignal } from "../base/abort.ts";
import type { Signal } from "../../gen/raftchat/v1/event_pb.ts";
import { maxPresenceUsers, SignalRequest, type SignalFields } from "../base/signals.ts";

/** Post is what the tab with the connection sends to the other tabs. */
interface Post {
  signals: Signal[];
  isNewStream: boolean;
}

/**
 * With this message, a tab tells the tab with the connection that its request
 * has changed.
 */
const changed = "changed";

/**
 * The milliseconds between the change of a request and its effect. A switch
 * between two tabs is two changes that cancel each other, and should not start
 * a new stream.
 */
const changeDelay = 50;

/**
 * The milliseconds between two queries of all requests. The request of a closed
 * tab ends with the next query.
 */
const queryInterval = 5_000;

/**
 * SharedSignals combines the SignalRequests of the tabs that share a stream,
 * and sends the signals to all these tabs.
 *
 * Any tab can get the connection, and any tab can crash. So each tab holds a
 * Web Lock whose name contains its request. The tab with the connection reads
 * all requests from the names of the locks, and the browser removes the lock of
 * a tab that crashes.
 */
export class SharedSignals {
  #prefix: string; // of the locks' names
  #own: SignalRequest;
  #channel: BroadcastChannel;

  /** This function has an effect only while this tab has the connection. */
  #onChange = () => {};

  constructor(name: string, own: SignalRequest) {
    this.#prefix = `${name} signals `;
    this.#own = own;
    this.#channel = new BroadcastChannel(this.#prefix);
    this.#channel.onmessage = ({ data }: MessageEvent<Post | typeof changed>) =>
      data === changed ? this.#onChange() : own.deliver(data.signals, data.isNewStream);
  }

  /**
   * close must be called after the AbortSignals that were passed to the other
   * methods have aborted.
   */
  close() {
    this.#channel.close();
  }

  /**
   * publishRequest shows the request of this tab to the other tabs, until
   * signal aborts.
   */
  async publishRequest(signal: AbortSignal) {
    while (!signal.aborted) {
      const outdated = anySignal(signal, this.#own.changed);
      await navigator.locks.request(this.#prefix + JSON.stringify(this.#own.fields), { mode: "shared" }, async () => {
        if (outdated.aborted) return;
        this.#channel.postMessage(changed);
        this.#onChange();
        await new Promise((resolve) => outdated.addEventListener("abort", resolve));
      });
    }
  }

  /**
   * combineRequests returns the request for the stream of all tabs, and keeps
   * it current until signal aborts. onError is called if the browser rejects a
   * later query of the locks.
   */
  async combineRequests(signal: AbortSignal, onError: (err: unknown) => void): Promise<SignalRequest> {
    // The stream reports a current presence only once. A tab that begins to
    // watch the same user later gets the presence from this map.
    const presences = new Map<string, Signal>();
    const combined = new SignalRequest((signals, isNewStream) => {
      if (signal.aborted) return;
      for (const s of signals) if (s.kind.case === "presence") presences.set(s.kind.value.user, s);
      this.#channel.postMessage({ signals, isNewStream } satisfies Post);
      this.#own.deliver(signals, isNewStream);
    });

    const update = async () => {
      combined.update(await this.#queryFields());
      for (const [user, s] of presences) if (!combined.includes(s)) presences.delete(user);
    };
    const updateAndRepeat = () => update().then(() => combined.deliver([...presences.values()], false), onError);
    this.#onChange = () => {
      if (!signal.aborted) setTimeout(updateAndRepeat, changeDelay);
    };
    const timer = setInterval(() => (signal.aborted ? clearInterval(timer) : update().catch(onError)), queryInterval);

    await update();
    return combined;
  }

  /**
   * #queryFields returns the fields that cover the requests of all tabs. If the
   * tabs together watch too many users, the visible tabs have priority.
   */
  async #queryFields(): Promise<SignalFields> {
    const { held = [] } = await navigator.locks.query();
    const names = held.map((lock) => lock.name!).filter((name) => name.startsWith(this.#prefix));
    const tabs: SignalFields[] = [
      this.#own.fields,
      ...names.sort().map((name) => JSON.parse(name.slice(this.#prefix.length))),
    ];
    tabs.sort((a, b) => +a.away - +b.away);

    const users = new Set(tabs.flatMap((tab) => tab.presenceUsers));
    return {
      presenceUsers: [...users].slice(0, maxPresenceUsers).sort(),
      roomSignals: tabs.some((tab) => tab.roomSignals),
      away: tabs.every((tab) => tab.away),
    };
  }
}
