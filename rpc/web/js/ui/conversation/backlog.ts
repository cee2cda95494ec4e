import { timestampDate, type MirroredRoom } from "chat-client";
import { session } from "../core/session.ts";

/** The milliseconds after a reconnection in which missed messages arrive. */
const arrivalTime = 3000;

/** A younger message, in milliseconds, is part of the running conversation. */
const minAge = 10_000;

/**
 * Backlog recognizes the messages that a page has missed, such as those of a
 * night. They arrive like new messages, but faster than anybody can read. A
 * list that followed them to its end would mark them all as read.
 *
 * The age of a message is not enough to tell, because the clock of the device
 * may be wrong.
 */
export class Backlog {
  #deadline = 0; // Infinity while there is no connection
  #first = 0n;
  #lastSeq = 0n; // before the connection was lost

  /**
   * update takes the state after each change of the session. While a backlog
   * arrives, it returns the sequence number of its first message, and else 0.
   */
  update(r?: MirroredRoom): bigint {
    if (session.mirror.state === "lost") this.#deadline = Infinity;
    else if (this.#deadline === Infinity) this.#deadline = Date.now() + arrivalTime;
    if (!r || Date.now() > this.#deadline) {
      this.#first = 0n;
      this.#lastSeq = r?.room.lastSeq ?? 0n;
      return 0n;
    }

    // A window without the focus has unread messages that it has not missed.
    const unread = r.messages.filter((m) => m.seq > r.room.readSeq);
    const missed = unread.find((m) => m.seq > this.#lastSeq);
    if (missed && Date.now() - timestampDate(missed.createTime!).getTime() > minAge) this.#first ||= unread[0].seq;
    return this.#first;
  }

  /** end lets the list follow all further messages. */
  end() {
    this.#deadline = 0;
  }
}
