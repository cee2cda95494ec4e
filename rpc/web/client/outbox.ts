import { create, fromJsonString, toJsonString, type MessageInitShape } from "@bufbuild/protobuf";
import { throwIfAborted } from "./abort.ts";
import type { Client } from "./client.ts";
import {
  MessageSchema,
  SendRequestSchema,
  type Message,
  type Receipt,
  type SendRequest,
} from "./gen/chat/v1/message_pb.ts";
import { targetKey, toTarget, type OutgoingMessage } from "./mirroredroom.ts";
import { repeat } from "./repeat.ts";

/**
 * Draft is the content of a new message. SendRequest in the schema describes
 * the fields.
 */
export type Draft = Omit<
  MessageInitShape<typeof SendRequestSchema>,
  "operationId" | "target" | "$typeName" | "$unknown"
>;

/** DraftMentions has the fields of a Draft that say whom it mentions. */
export type DraftMentions = Pick<SendRequest, "mentions" | "mentionsEveryone">;

interface OutboxOptions {
  user: string;
  storage?: Pick<Storage, "getItem" | "setItem">;
  signal: AbortSignal;

  /**
   * onChange is called after the outgoing messages of a room have changed. sent
   * is set if the cluster has accepted a message.
   */
  onChange: (key: string, sent?: Message) => void;
}

/**
 * Outbox holds and sends the messages of a Mirror until the cluster accepts
 * them. It identifies a room by MirroredRoom.key.
 */
export class Outbox {
  #client: Client;
  #options: OutboxOptions;
  #messages = new Map<string, readonly OutgoingMessage[]>();
  #sending = new Map<string, SendRequest>(); // one request for each room
  #lookups = new WeakMap<SendRequest, Promise<void>>(); // see send

  constructor(client: Client, o: OutboxOptions) {
    this.#client = client;
    this.#options = o;
  }

  get(key: string): readonly OutgoingMessage[] {
    return this.#messages.get(key) ?? [];
  }

  /** The message is shown and stored at once, and waits for its mentions. */
  send(key: string, draft: Draft, lookup?: Promise<DraftMentions>) {
    const operationId = this.#client.newOperationId();
    const request = create(SendRequestSchema, { ...draft, target: toTarget(key), operationId });
    const complete = ({ mentions, mentionsEveryone }: DraftMentions) => {
      stored.delete(Object.assign(request, { mentions, mentionsEveryone }));
      // After the end, the storage may belong to another mirror.
      if (!this.#options.signal.aborted) this.#store();
    };
    if (lookup) this.#lookups.set(request, lookup.then(complete).catch(() => {}));
    this.#add(request);
  }

  resend(m: OutgoingMessage) {
    const request = { ...m.request, operationId: this.#client.newOperationId() };
    const key = targetKey(request.target!);
    this.#set(
      key,
      this.get(key).map((o) => (o === m ? { request, time: new Date() } : o)),
    );
    void this.#sendAll(key);
  }

  discard({ request }: OutgoingMessage) {
    const key = targetKey(request.target!);
    this.#set(key, this.#getOthers(key, request));
  }

  /** removeRoom discards the messages of a room. It does not call onChange. */
  removeRoom(key: string) {
    if (this.#messages.delete(key)) this.#store();
  }

  /**
   * The event of a message can arrive before its receipt, and the mirror would
   * then show the message twice. So removeArrived removes the message that is
   * being sent if m has the same sender and text. The cluster changes a text
   * with control characters, so for such a text the sender is enough.
   */
  removeArrived(key: string, m: Message) {
    const request = this.#sending.get(key);
    if (request && m.sender === this.#options.user && (m.text === request.text || /[^\P{Cc}\n\t]/u.test(request.text)))
      this.#messages.set(key, this.#getOthers(key, request));
  }

  /**
   * restore sends the messages that were unsent before the reload of the page.
   */
  restore() {
    let requests: SendRequest[] = [];
    try {
      const texts: string[] = JSON.parse(this.#options.storage?.getItem(this.#storageKey) ?? "[]");
      requests = texts.map((text) => fromJsonString(SendRequestSchema, text));
    } catch {
      // The stored text is invalid, or from another version of the client.
    }
    for (const request of requests) this.#add(request);
  }

  #add(request: SendRequest) {
    const key = targetKey(request.target!);
    this.#set(key, [...this.get(key), { request, time: new Date() }]);
    void this.#sendAll(key);
  }

  /**
   * #sendAll sends the messages of a room one after the other, so that their
   * order remains.
   */
  async #sendAll(key: string) {
    const { signal, user } = this.#options;
    for (let next; !signal.aborted && !this.#sending.has(key) && (next = this.get(key).find((o) => !o.error));) {
      const { request, time } = next;
      this.#sending.set(key, request);
      try {
        if (this.#lookups.has(request)) await this.#lookups.get(request);
        throwIfAborted(signal);
        const { receipt } = await repeat(signal, () => this.#client.messages.send(request));
        this.#sending.delete(key);
        this.#set(key, this.#getOthers(key, request), toMessage(request, receipt!, user));
      } catch (error) {
        this.#sending.delete(key);
        if (!signal.aborted) this.#set(key, [...this.#getOthers(key, request), { request, time, error }]);
      }
    }
  }

  #getOthers(key: string, request: SendRequest) {
    return this.get(key).filter((o) => o.request !== request);
  }

  #set(key: string, messages: readonly OutgoingMessage[], sent?: Message) {
    this.#messages.set(key, messages);
    this.#store();
    this.#options.onChange(key, sent);
  }

  #store() {
    const requests = new Set([...this.#sending.values(), ...[...this.#messages.values()].flat().map((o) => o.request)]);
    try {
      this.#options.storage?.setItem(this.#storageKey, JSON.stringify([...requests].map(toStored)));
    } catch {
      // The storage is full. The messages are still sent, but a reload of the
      // page loses them.
    }
  }

  get #storageKey() {
    return `chat outgoing ${this.#options.user}`;
  }
}

function toMessage(request: SendRequest, { roomId, seq, createTime }: Receipt, sender: string): Message {
  const { text, replyTo, mentions, mentionsEveryone, silent, attachments, data, type } = request;
  const content = { text, replyTo, mentions, mentionsEveryone, silent, attachments, data, type };
  return create(MessageSchema, { ...content, roomId, seq, createTime, sender });
}

/** Each change stores all unsent messages, so their JSON is cached. */
const stored = new WeakMap<SendRequest, string>();
function toStored(r: SendRequest): string {
  let json = stored.get(r);
  if (!json) stored.set(r, (json = toJsonString(SendRequestSchema, r)));
  return json;
}
