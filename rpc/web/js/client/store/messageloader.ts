import type { Client } from "../api/client.ts";
import { StreamState, type Message } from "../../gen/raftchat/v1/message_pb.ts";
import { getMessages, listMessages, type SeqRange } from "./calls.ts";
import { awaitsMessages, hasEvents, namedUsers, quotedSeqs, type MirroredRoom } from "./mirroredroom.ts";
import type { Outbox } from "./outbox.ts";
import type { Pacer } from "./pacer.ts";
import type { RoomStore } from "./roomstore.ts";
import { countOmitted } from "./runs.ts";
import type { TaskQueue } from "./tasks.ts";
import { contains, keepNewest, keepOldest, maxWindowSize, windowSize, withMessages } from "./window.ts";
import type { MessageWindow } from "./window.ts";

/**
 * MessageLoader decides which messages of each room a Mirror holds, and reads
 * them. Mirror describes the four methods that move a window.
 */
export class MessageLoader {
  #client: Client;
  #store: RoomStore;
  #tasks: TaskQueue;
  #options: { outbox: Outbox; pacer: Pacer; recent: number }; // see MirrorOptions.recent

  /** The running calls of loadEarlier and loadLater, by direction and key. */
  #moves = new Map<string, Promise<void>>();

  /** The IDs of the rooms for which reloadPaced has not finished. */
  #reloading = new Set<string>();

  constructor(client: Client, store: RoomStore, tasks: TaskQueue, o: { outbox: Outbox; pacer: Pacer; recent: number }) {
    this.#client = client;
    this.#store = store;
    this.#tasks = tasks;
    this.#options = o;
  }

  loadEarlier(key: string): Promise<void> {
    return this.#moveOnce("earlier", key, async ({ key, messages, complete }) => {
      if (complete) return;
      const page = await this.#list(key, this.#options.recent, { beforeSeq: messages[0]?.seq });

      // During the call, the window may have gained a sent message. It may also
      // have lost its oldest ones, and the page would then leave a gap.
      const now = this.#store.get(key);
      const leavesGap = messages.length > 0 && messages[0].seq !== now?.messages[0]?.seq;
      if (!now || leavesGap) return;
      return keepOldest({ ...withMessages(now, page.messages), complete: page.isAll }, windowSize);
    });
  }

  loadLater(key: string): Promise<void> {
    return this.#moveOnce("later", key, async (r) => {
      if (r.current) return;
      const window = await this.#readAfter(r.key, r, r.messages.at(-1)!.seq);
      return keepNewest(window, windowSize);
    });
  }

  loadAround(key: string, seq: bigint): Promise<void> {
    return this.#move(key, async (r) => {
      if (contains(r, seq)) return;
      const [before, after] = await Promise.all([
        this.#list(r.key, this.#options.recent, { beforeSeq: seq || 1n }),
        this.#list(r.key, this.#options.recent, { afterSeq: seq && seq - 1n }),
      ]);
      const window = { messages: before.messages, complete: before.isAll, current: after.isAll };
      return withMessages(window, after.messages);
    });
  }

  loadNewest(key: string): Promise<void> {
    const old = this.#store.get(key);
    if (old?.outgoing.length && !old.current) this.#store.publish(key, { messages: [] });
    return this.#move(key, async (r) => (r.current ? undefined : this.#readNewest(r.key, this.#options.recent)));
  }

  /** setNewest takes messages that were read beside their room, which may have a newer one. */
  async setNewest(key: string, { messages, isAll }: { messages: Message[]; isAll: boolean }) {
    const r = this.#store.get(key);
    if (!r || (r.last?.seq ?? 0n) > (messages.at(-1)?.seq ?? 0n)) return this.#store.notify();

    this.#store.publish(key, withMessages({ messages: [], complete: isAll, current: true }, messages));
    await this.#loadQuoted(key).catch(() => {}); // the replies then lack their quotes
  }

  /** #moveOnce is #move for a call that each step of scrolling repeats. */
  #moveOnce(direction: string, key: string, read: (r: MirroredRoom) => Promise<MessageWindow | undefined>) {
    const id = `${direction} ${this.#store.toKey(key)}`;
    const move = this.#moves.get(id) ?? this.#move(key, read).finally(() => this.#moves.delete(id));
    this.#moves.set(id, move);
    return move;
  }

  /** #move replaces the window of a room by the result of read, if it has one. */
  #move(key: string, read: (r: MirroredRoom) => Promise<MessageWindow | undefined>): Promise<void> {
    return this.#tasks.run(async () => {
      const r = this.#store.get(key);
      if (!r) return;

      this.#store.opened.add(r.key);
      const window = await this.#read(r.key, () => read(r));
      if (!window) return;

      this.#store.update(r.key, window);
      await this.#loadQuoted(r.key).finally(() => this.#store.notify());
    });
  }

  /** closeWindow frees the messages of a room that is no longer shown. */
  closeWindow(key: string) {
    const r = this.#store.get(key);
    if (!r || !this.#store.opened.has(key)) return;

    this.#store.opened.delete(key);
    this.#store.update(key, r.current ? keepNewest(r, this.#options.recent) : { messages: [] });
  }

  /**
   * withNewMessage returns the window after a new message. A reader may be
   * looking at its oldest messages, so only their own message displaces those.
   */
  withNewMessage(r: MirroredRoom, m: Message): MessageWindow {
    const fits = !r.messages.length || contains(r, m.seq);
    const all = withMessages(r, fits ? [m] : []);
    if (!this.#store.opened.has(r.key)) return keepNewest(all, this.#options.recent);
    return fits && m.sender === this.#store.user ? keepNewest(all, windowSize) : keepOldest(all, maxWindowSize);
  }

  /**
   * reloadWindow reads the messages of a room again. It replaces them in one
   * step, so that the reader keeps the scroll position. Call it in a task.
   */
  async reloadWindow(key: string) {
    const { room, messages: old, current } = this.#store.require(key);
    const first = old[0]?.seq ?? room.lastSeq;
    const span = this.#store.opened.has(key) ? Number(room.lastSeq - first) + 1 - countOmitted(old) : 0;
    const window = await this.#read(key, async () => {
      const empty = { messages: [], complete: false, current };
      const read =
        current && span <= maxWindowSize
          ? await this.#readNewest(key, Math.max(span, this.#options.recent))
          : await this.#readAfter(key, empty, first - 1n, old.length + this.#options.recent);

      const lastKnown = old.at(-1)?.seq ?? 0n;
      const hasOwn = read.messages.some((m) => m.seq > lastKnown && m.sender === this.#store.user);
      if (hasOwn) await this.#options.outbox.awaitReceipt(key);
      return read;
    });

    this.#store.update(key, {
      ...keepOldest(window, maxWindowSize),
      // The window may have been current, and may not be so any more.
      ...(awaitsMessages(this.#store.require(key)) && { last: room.lastMessage }),
      quoted: new Map(),
    });

    await this.#loadQuoted(key);
  }

  /** reloadOpen reads the growing messages of a room that has no events. */
  reloadOpen(key: string) {
    const r = this.#store.get(key);
    if (!r || hasEvents(r.room) || this.#reloading.has(r.room.id)) return;

    const seqs = r.messages.filter((m) => m.streamState === StreamState.OPEN).map((m) => m.seq);
    if (seqs.length) this.reloadPaced(r.room.id, seqs);
  }

  /** reloadPaced reads some growing messages of a room again. */
  reloadPaced(roomId: string, seqs: bigint[]) {
    const reload = async () => {
      await this.#reloadSome(roomId, seqs);
      this.#reloading.delete(roomId);
      this.#store.notify();
    };

    this.#reloading.add(roomId);
    this.#options.pacer.run(roomId, "texts", () => this.#tasks.run(reload));
  }

  /** reloadNaming reads the messages that name some users. Call it in a task. */
  async reloadNaming(users: string[]) {
    const messages = this.#store.listMessages().filter((m) => namedUsers(m).some((user) => users.includes(user)));
    for (const roomId of new Set(messages.map((m) => m.roomId))) {
      const seqs = new Set(messages.filter((m) => m.roomId === roomId).map((m) => m.seq));
      await this.#reloadSome(roomId, [...seqs]);
    }
  }

  async #reloadSome(roomId: string, seqs: bigint[]) {
    const found = await this.#tasks.retryOptional(() => getMessages(this.#client, roomId, seqs));
    for (const m of found?.values() ?? []) if (m) this.#store.changeMessage(m, () => m);
  }

  /**
   * addQuoted provides the message to which a new message replies. quoted is
   * that message, if the event has it.
   */
  addQuoted({ roomId, replyTo }: Message, quoted?: Message) {
    const r = this.#store.get(roomId);
    const isMissing = r && !r.quoted.has(replyTo) && quotedSeqs(r.messages).has(replyTo);
    if (!isMissing) return;
    if (quoted) return this.#store.update(roomId, { quoted: new Map(r.quoted).set(replyTo, quoted) });

    // If the call fails, the reply is shown without the quoted text.
    this.#options.pacer.run(roomId, "quotes", () => this.#tasks.run(() => this.#loadQuoted(roomId)).catch(() => {}));
  }

  /**
   * #loadQuoted reads the older messages to which the loaded messages of a room
   * reply. Call it in a task.
   */
  async #loadQuoted(key: string) {
    const r = this.#store.get(key);
    if (!r) return;
    const seqs = [...quotedSeqs(r.messages)].filter((seq) => !r.quoted.has(seq));
    if (!seqs.length) return;

    const found = await getMessages(this.#client, r.messages[0].roomId, seqs);
    this.#store.publish(key, { quoted: new Map([...(this.#store.get(key)?.quoted ?? []), ...found]) });
  }

  async #readNewest(key: string, limit: number): Promise<MessageWindow> {
    const { messages, isAll } = await this.#list(key, limit, {});
    return withMessages({ messages: [], complete: isAll, current: true }, messages);
  }

  /** #readAfter returns a window with the messages that follow a number. */
  async #readAfter(key: string, window: MessageWindow, afterSeq: bigint, limit = this.#options.recent) {
    const { messages, isAll } = await this.#list(key, limit, { afterSeq });
    return { ...withMessages(window, messages), current: isAll };
  }

  /**
   * Events wait for a read, but receipts do not. So #read adds a message that
   * was sent during the call.
   */
  async #read<W extends MessageWindow | undefined>(key: string, call: () => Promise<W>): Promise<W | MessageWindow> {
    const before = this.#store.get(key)?.last;
    const window = await call();

    const last = this.#store.get(key)?.last;
    const isMissing = last && last !== before && window?.current && last.seq > (window.messages.at(-1)?.seq ?? 0n);
    return isMissing ? withMessages(window, [last]) : window;
  }

  #list(key: string, limit: number, range: SeqRange) {
    return listMessages(this.#client, key, limit, range, this.#store.collapse);
  }
}
