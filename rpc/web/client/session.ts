import { timestampMs, type Timestamp } from "@bufbuild/protobuf/wkt";
import { indexOf } from "./cursor.ts";
import type { SubscribeResponse } from "./gen/chat/v1/event_pb.ts";

/** Session is the state that all calls of a client share. */
export class Session {
  token = "";
  user = ""; // whom the cookies must authenticate
  #lastIndex = 0; // log index of the newest state that this client has seen
  #clockOffset = 0; // clock of the cluster minus clock of this device, in ms

  /** Time of the cluster in ms, which checks the time in operation IDs. */
  get time(): number {
    return Date.now() + this.#clockOffset;
  }

  /** headers adds the token or the user to the headers of a call, and the index, so that a read includes all that this client has seen. */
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

  /** updateFromFrame must be called when a frame arrives. */
  updateFromFrame(frame: SubscribeResponse) {
    this.updateIndex(indexOf(frame.cursor));
    this.updateClock(frame.serverTime);
  }
}
