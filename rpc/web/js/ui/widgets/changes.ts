import { atCheckpoint, retryable } from "chat-client";
import type { Client, Message, MirroredRoom, NotificationSettings } from "chat-client";
import { showProgress } from "./progress.ts";
import { session, sleep } from "../core/session.ts";

/** Change is something that the user does to a message. */
export interface Change {
  /** A later change with the same topic, such as "pin", replaces this one. */
  topic: string;

  call(
    messages: Client["messages"],
    id: { roomId: string; seq: bigint; operationId: string },
    options: ReturnType<typeof atCheckpoint>,
  ): Promise<unknown>;

  /**
   * preview returns the message as it will be, or undefined if it will be gone.
   * It returns its argument if that has the change already.
   */
  preview?(m: Message): Message | undefined;

  /** The text that confirms a change which has no preview. */
  done?: string;
}

interface Pending extends Change {
  roomId: string;
  seq: bigint;
  ended: Promise<unknown>;
  isAccepted?: boolean;
}

/** The milliseconds for which a preview waits for the event of its change. */
const eventTime = 10_000;

/** The changes for each mirror, by their messages and topics. */
const changes = new WeakMap<object, Map<string, Pending>>();

/**
 * change shows a change of a message at once, and retries its call while the
 * cluster cannot be reached. If the cluster rejects the call, the preview ends,
 * and a dialog says why.
 */
export function change(from: Node, { roomId, seq }: Message, c: Change) {
  const { mirror, client } = session;
  const all = changes.get(mirror) ?? new Map<string, Pending>();
  changes.set(mirror, all);

  const id = { roomId, seq, operationId: client.newOperationId() };
  const options = atCheckpoint(mirror.checkpoint);
  const key = `${roomId} ${seq} ${c.topic}`;
  // The calls of one topic must arrive in their order.
  const call = keepTrying(() => c.call(client.messages, id, options), all.get(key)?.ended);

  const remove = () => {
    if (all.get(key) === pending) all.delete(key);
    session.notify();
  };
  const accept = () => {
    pending.isAccepted = true;
    mirror.refresh(roomId);
    session.notify();
    setTimeout(remove, eventTime);
  };
  const pending: Pending = { ...c, roomId, seq, ended: call.then(accept, remove) };
  all.set(key, pending);

  session.notify();
  void showProgress(from, call, c.done);
}

let lastUpdate: Promise<unknown> | undefined;

/**
 * updateSettings is Mirror.updateSettings with retries. It waits for the earlier
 * calls, whose retries would otherwise overwrite its change.
 */
export function updateSettings(key: string, change: Partial<NotificationSettings>) {
  const call = keepTrying(() => session.mirror.updateSettings(key, change), lastUpdate);
  lastUpdate = call.catch(() => {});
  return call;
}

/**
 * keepTrying repeats a call until the cluster accepts or rejects it, or until
 * the session ends. It begins after the promise previous. The call is only in
 * memory, so the browser asks before it closes the page during that time.
 */
async function keepTrying(call: () => Promise<unknown>, previous?: Promise<unknown>) {
  const { mirror } = session;
  const isActive = () => session.mirror === mirror && session.state === "open";
  const warn = (e: Event) => {
    if (isActive()) e.preventDefault();
  };

  addEventListener("beforeunload", warn);
  try {
    await previous;
    return await retryWhile(isActive, call);
  } finally {
    removeEventListener("beforeunload", warn);
  }
}

async function retryWhile(isActive: () => boolean, call: () => Promise<unknown>) {
  while (isActive()) {
    try {
      return await call();
    } catch (err) {
      if (!retryable(err)) throw err;
      await sleep(1000);
    }
  }
}

/** withChanges returns a room with the previews of the pending changes. */
export function withChanges(r: MirroredRoom): MirroredRoom {
  const all = changes.get(session.mirror);
  if (!all?.size) return r;

  const apply = (m?: Message) => {
    for (const [key, c] of all) {
      if (!c.preview || m?.seq !== c.seq || m.roomId !== c.roomId) continue;
      const changed = c.preview(m);
      if (changed === m && c.isAccepted) all.delete(key);
      m = changed;
    }
    return m;
  };
  return { ...r, root: apply(r.root), messages: r.messages.flatMap((m) => apply(m) ?? []) };
}
