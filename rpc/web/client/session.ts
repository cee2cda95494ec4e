import { timestampMs, type Timestamp } from "@bufbuild/protobuf/wkt";
import { indexOf } from "./cursor.ts";
import type { SubscribeResponse } from "./gen/chat/v1/event_pb.ts";

/** Session is the state that all calls of a client share. */
export class Session {
  token = "";

  /** The name of the user whom the cookies must authenticate, or "". */
  user = "";

  /** The log index of the newest state that this client has seen. */
  #lastIndex = 0;

  /** The time of the cluster minus the time of this device, in milliseconds. */
  #clockOffset = 0;

  /**
   * The time of the cluster in milliseconds. The cluster checks the time in
   * operation IDs, and the clock of this device may be wrong.
   */
  get time(): number {
    return Date.now() + this.#clockOffset;
  }

  /**
   * headers returns the headers of a call, with the token or the expected user.
   * It also adds the newest log index, so that a read includes everything that
   * this client has seen, whichever node answers.
   */
  headers(token: string, init?: HeadersInit): Headers {
    const h = new Headers(init);
    if (token) h.set("Authorization", `Bearer ${token}`);
    else if (this.user) h.set("Chat-User", encodeURIComponent(this.user));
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
    this.updateIndex(indexOf(frame.cursor));
    this.updateClock(frame.serverTime);
  }
}
