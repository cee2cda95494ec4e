import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Client as Service } from "@connectrpc/connect";
import { reason } from "../base/errors.ts";
import type { MessageService, Receipt, SendRequestSchema, TargetSchema } from "../../gen/raftchat/v1/message_pb.ts";
import { sleep } from "../base/sleep.ts";
import { byteLength, cleanText, cutAfter } from "../base/text.ts";

/**
 * The milliseconds for which a writer joins its writes, because each call is a
 * write on all nodes.
 */
const joinTime = 200;

/** The limit of Message.text. */
const maxTextBytes = 16_384;

/** Above this size a line end ends a message, so that words stay whole. */
const fullTextBytes = 15_360;

/** After this time without text, the cluster interrupts a message anyway. */
const callOptions = { timeoutMs: 60_000 };

/**
 * The next write may complete the end of this one: the first half of a
 * surrogate pair, of the line end CR LF, or of an escape sequence.
 */
const incomplete = /(?:[\ud800-\udbff\r]|\x1b\[?[0-?]{0,32})$/;

export type StreamTarget = MessageInitShape<typeof TargetSchema>;

/** StreamDraft has the fields with which a streamed message begins. */
export type StreamDraft = Omit<MessageInitShape<typeof SendRequestSchema>, "target" | "stream" | "$typeName">;

type Messages = Service<typeof MessageService>;
type Ending = "finish" | "interrupt";

/**
 * MessageWriter writes a message that readers see while it grows.
 *
 *     const answer = chat.stream(toRoom(question.roomId));
 *     for await (const token of tokens) answer.write(token);
 *     await answer.close();
 *
 * The first write is sent immediately, and later writes are joined for 200 ms.
 * The writer survives failed nodes like any call, and no text appears twice. If
 * it sends nothing for a minute, the cluster marks the message as interrupted.
 *
 * After a line end above 15 KiB, and at 16 KiB at the latest, the text continues
 * in a new message. Each message has replyTo, but only the first has the other
 * content of the draft, and only the last one has the choices.
 */
export class MessageWriter {
  /** The tag keeps Vue from using a proxy, which would lack the private fields. */
  readonly [Symbol.toStringTag] = "MessageWriter";

  /**
   * The labels that readers can choose as their reply: at most 10, each of 1 to
   * 80 bytes. Set them before {@link close}, or in the draft.
   */
  choices: string[];

  #failed = new AbortController();
  #error: unknown; // the signals of React Native have no reason

  /**
   * The signal aborts when a call of the writer has failed, and its reason is
   * the error. Pass it to the source of the text, such as a call of fetch.
   *
   * The error has the reason STREAM_ENDED if the message was stopped or
   * interrupted, NO_SUCH_MESSAGE if it was deleted, and NOT_ALLOWED if the user
   * is not a bot. It is retryable if no node has responded for a minute.
   */
  readonly signal: AbortSignal = this.#failed.signal;

  #messages: Messages;
  #target: StreamTarget;
  #draft: StreamDraft; // of the next message
  #pending = ""; // cleaned, and not sent yet
  #held: string; // see incomplete
  #message?: Receipt; // the open message
  #offset = 0; // its size in bytes
  #ending?: Ending;
  #closed = new AbortController();
  #running?: Promise<void>;
  #wake?: () => void;

  /** Programs get a writer from Client.stream. */
  constructor(messages: Messages, target: StreamTarget, { text = "", choices = [], ...draft }: StreamDraft) {
    this.#messages = messages;
    this.#target = target;
    this.#draft = draft;
    this.#held = text;
    this.choices = choices;
  }

  /**
   * write adds text to the message, and does not wait for the cluster. The text
   * may end in the middle of a surrogate pair. It is cleaned as by cleanText.
   * An empty first write shows readers that an answer is coming.
   *
   * write throws the reason of {@link signal} after a failure, and a TypeError
   * after close or abort.
   */
  write(text: string) {
    this.#throwIfFailed();
    if (this.#ending) throw new TypeError("the writer is closed; Client.stream begins another message");

    text = this.#held + text;
    this.#held = incomplete.exec(text)?.[0] ?? "";
    this.#add(text.slice(0, text.length - this.#held.length));
  }

  /**
   * close sends the rest of the text and finishes the message. It rejects with
   * the reason of {@link signal} after a failure. A writer without any write or
   * text sends no message.
   */
  async close(): Promise<void> {
    await this.#end("finish");
    this.#throwIfFailed();
  }

  /**
   * abort sends the rest of the text and marks the message as interrupted. It
   * never rejects, and has no effect after close or a failure.
   */
  async abort(): Promise<void> {
    await this.#end("interrupt");
  }

  #end(ending: Ending) {
    if (!this.#ending) {
      this.#ending = ending;
      if (this.#held || this.#running) this.#add(this.#held);
      this.#closed.abort();
    }
    return this.#running;
  }

  #add(text: string) {
    this.#pending += cleanText(text).replace(/\p{Cs}/gu, "\ufffd"); // UTF-8 has no lone surrogates
    this.#running ??= this.#run().catch((err) => this.#fail(err));
    this.#wake?.();
  }

  async #run() {
    for (;;) {
      const ending = this.#ending;
      await this.#flush(ending);
      if (ending) return;

      await sleep(joinTime, this.#closed.signal).catch(() => {}); // close does not wait
      while (!this.#pending && !this.#ending) await new Promise<void>((wake) => (this.#wake = wake));
    }
  }

  /** #flush sends the pending text, in as many messages as it needs. */
  async #flush(ending?: Ending) {
    for (;;) {
      let [text, rest] = cutAtLimit(this.#pending, this.#offset);
      this.#pending = rest;

      if (!this.#message) {
        const request = { ...this.#draft, target: this.#target, text, stream: true };
        this.#message = (await this.#messages.send(request, callOptions)).receipt;
        this.#offset = byteLength(text);
        text = "";
      }

      if (!rest) {
        if (text || ending) await this.#append(text, ending, ending === "finish" ? this.choices : []);
        return;
      }

      await this.#append(text, "finish");
      this.#draft = { replyTo: this.#draft.replyTo, silent: this.#draft.silent };
      this.#message = undefined;
      this.#offset = 0;
    }
  }

  async #append(text: string, ending?: Ending, choices?: string[]) {
    const { roomId, seq } = this.#message!;
    const finish = ending === "finish";
    const interrupt = ending === "interrupt";
    const request = { roomId, seq, offset: this.#offset, text, finish, interrupt, choices };
    await this.#messages.appendMessage(request, callOptions);
    this.#offset += byteLength(text);
  }

  async #fail(err: unknown) {
    this.#error = err;
    this.#failed.abort(err);
    // After a rejected choice, readers would wait for a minute. If this call
    // fails too, the leader ends the message then.
    if (this.#message && reason(err) === "INVALID") await this.#append("", "interrupt").catch(() => {});
  }

  #throwIfFailed() {
    if (this.signal.aborted) throw this.#error;
  }
}

/** cutAtLimit splits off the text that a message of a size in bytes can take. */
function cutAtLimit(text: string, size: number): [string, string] {
  const [fits, rest] = cutAfter(text, maxTextBytes - size);
  const [full] = cutAfter(fits, fullTextBytes - size);
  const end = fits.indexOf("\n", full.length) + 1;
  return end && text.slice(end).trim() ? [text.slice(0, end), text.slice(end)] : [fits, rest];
}
