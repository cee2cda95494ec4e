import { hasMoved, reason, type Checkpoint, type Mirror, type RoomName } from "chat-client";
import { css, html, type PropertyValues } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { define, type Place } from "../core/element.ts";
import { t } from "../core/locale.ts";
import {
  noticeStyles,
  renderClosed,
  renderNotice,
  renderRejection,
  renderWaiting,
  retryRejection,
} from "../widgets/notice.ts";
import { banOf } from "../core/restriction.ts";
import { watchPeopleIn } from "../core/person.ts";
import { session } from "../core/session.ts";
import { theme } from "../core/theme.ts";
import { ConversationElement } from "./conversationelement.ts";
import { renderMissingViews, requestViews, views } from "./loadviews.ts";

const styles = css`
  :host {
    display: grid;
    grid-template: minmax(0, 1fr) / minmax(0, 1fr);
    height: 560px;
  }
  .frame {
    display: flex;
    overflow: clip;
    background: var(--paper);
  }
  chat-conversation {
    flex: 1;
  }
`;

/** MissingRoomDetail is the detail of the event "chat-missing-room". */
export interface MissingRoomDetail {
  /** The key for which the user has no room. */
  key: string;

  /**
   * waitUntil takes the request that creates the room. The element waits for it,
   * and offers a retry if the room is still missing. Call it before the listener
   * returns or awaits.
   */
  waitUntil(request: Promise<unknown>): void;
}

/** Lookup is the search for the room with a key. */
interface Lookup {
  id?: string; // of the room that was found last, which may be gone
  isLoaded?: boolean; // whether the mirror had the room at the last update
  cluster?: string; // in which the mirror has last had the room
  error?: unknown;
  isDeclined?: boolean; // whether the page has answered without creating the room
}

/**
 * ChatRoom is the element chat-room, which shows one complete conversation:
 *
 *     <chat-room room-key="order:4711"></chat-room>
 *
 * It is 560 pixels high, unless the page gives it another height. It fires
 * "chat-missing-room" if the user has no room with the key.
 */
export class ChatRoom extends ConversationElement {
  static properties = { roomKey: { attribute: "room-key" }, room: {} };

  /** The key that the application has given the room, such as "order:4711". */
  declare roomKey?: string;

  /**
   * The ID of the room, or "ROOM/SEQ" for the thread of a message. It has
   * priority over roomKey.
   */
  declare room?: string;

  static styles = [theme, noticeStyles, styles];

  #lookup?: Lookup;
  #keyedRoom?: string; // the last Lookup.id, which outlasts a closed popup

  /** The place to which the user has gone from the room. */
  #place?: Place;
  #mirror?: Mirror;
  #checkpoint?: Checkpoint; // of the mirror, at the last update
  #state?: Mirror["state"]; // likewise

  /** show sets room, and jumps to the message seq if that is set. */
  async show(room: string, seq?: bigint) {
    this.room = room;
    await this.updateComplete;
    this.#place = { key: room, seq };
    this.requestUpdate();
  }

  /** Whether the user can see the conversation. Only then is its room needed. */
  protected get showsRoom(): boolean {
    return true;
  }

  /** @internal */
  get firstRoom(): RoomName | undefined {
    if (!this.showsRoom) return undefined;
    if (this.room) return { roomId: String(this.room).split("/")[0] };
    return this.roomKey ? { roomKey: this.roomKey } : undefined;
  }

  protected willUpdate(changed: PropertyValues) {
    if (this.showsRoom) requestViews();
    const mirror = this.hasUser ? session.mirror : undefined;
    const hasOtherRooms = mirror !== this.#mirror || hasMoved(this.#checkpoint, mirror?.checkpoint);
    if (changed.has("roomKey") || changed.has("room") || hasOtherRooms) {
      this.#lookup = undefined;
      this.#place = undefined;
    }
    this.#mirror = mirror;
    this.#checkpoint = mirror?.checkpoint;
    if (!this.showsRoom) this.#lookup = undefined; // the room may be deleted meanwhile
    if (mirror && this.showsRoom && this.roomKey && !this.room) this.#followKey(mirror, this.roomKey);
    this.#state = mirror?.state;

    // The conversation would ask too late for the first stream.
    const r = !views && this.showsRoom && mirror?.get(this.room || this.#lookup?.id || "");
    if (r) watchPeopleIn(r);
  }

  protected updated() {
    views?.showStranded(this);
    views?.showPending(this);
  }

  /**
   * #followKey finds the room that has the key now. At any time, the application
   * may create the room, add the user, or give the key to a new room.
   */
  #followKey(mirror: Mirror, key: string) {
    if (mirror.state === "loading") return; // The mirror is reading the room.

    const cluster = mirror.checkpoint?.cluster;
    const room = mirror.rooms.find((r) => r.room.key === key) ?? mirror.get(this.#lookup?.id ?? "");
    if (room) this.#lookup = { id: room.key, cluster, isLoaded: true };

    // A restore may have lost the room, and the application can create it again.
    if (this.#lookup?.cluster && this.#lookup.cluster !== cluster) this.#lookup = undefined;

    // The mirror starts with the newest rooms, so it may lack the next room.
    const isGone = !room && this.#lookup?.isLoaded;
    if (!this.#lookup || isGone) void this.#lookUp(mirror, key);

    // After an outage, the mirror may also lack a room that has come meanwhile.
    const isBack = this.#state === "lost" && mirror.state === "live";
    if (isBack && this.#lookup?.error) void this.#lookAgain(mirror, key);

    const id = this.#lookup?.id ?? this.#keyedRoom;
    if (id !== this.#keyedRoom) this.#place = undefined;
    this.#keyedRoom = id;
  }

  async #lookUp(mirror: Mirror, key: string, failures = 0) {
    const lookup: Lookup = { id: this.#lookup?.id, cluster: this.#lookup?.cluster };
    this.#lookup = lookup;

    let result = await findRoom(mirror, key);
    if (lookup !== this.#lookup) return;

    // If the application has deleted the room or removed the user, a request of
    // the page would undo that.
    const mayRequest = !lookup.id && !banOf(result.error);
    if (mayRequest && result.error && reason(result.error) === "NO_SUCH_ROOM") {
      result = (await this.#requestRoom(mirror, key)) ?? result;
    }

    Object.assign(lookup, result);
    this.requestUpdate();
    if (result.isDeclined) return; // only the user asks again

    retryRejection(result.error, failures, () => {
      if (lookup === this.#lookup && this.isConnected) void this.#lookUp(mirror, key, failures + 1);
    });
  }

  /** #lookAgain keeps the notice unless it finds a room, and fires no event. */
  async #lookAgain(mirror: Mirror, key: string) {
    const lookup = this.#lookup;
    const { id } = await findRoom(mirror, key);
    if (!id || lookup !== this.#lookup) return;

    this.#lookup = { id };
    this.requestUpdate();
  }

  /** #requestRoom lets the page create a room. It has no result if none tries. */
  async #requestRoom(mirror: Mirror, key: string): Promise<Lookup | undefined> {
    const requests: Promise<unknown>[] = [];
    const detail: MissingRoomDetail = { key, waitUntil: (request) => void requests.push(request) };
    this.dispatchEvent(new CustomEvent("chat-missing-room", { detail, bubbles: true, composed: true }));
    if (!requests.length) return;

    this.requestUpdate(); // a retry replaces the notice of the last failure
    const outcomes = await Promise.allSettled(requests);
    const result = await findRoom(mirror, key);
    if (result.id) return result;

    const isDeclined = reason(result.error) === "NO_SUCH_ROOM" && !outcomes.some(hasFailed);
    return { error: new Error(t("unreachable")), isDeclined };
  }

  protected content(): unknown {
    const mirror = this.#mirror;
    if (!mirror) return renderClosed();
    if (!views) return renderMissingViews();
    const home = this.room || this.#lookup?.id;
    if (!this.roomKey && !home) return renderNotice("thread", t("chooseConversation"));
    if (this.#lookup?.error) return renderRejection(this.#lookup.error, () => this.#lookUp(mirror, this.roomKey!));
    if (!home) return renderWaiting(mirror.error);

    // A search result or a member can lead to another room, with a way back.
    const { key, seq } = this.#place?.key ? this.#place : { key: home, seq: undefined };
    const hasLeft = views.roomOf(key) !== views.roomOf(home);
    const go = (e: CustomEvent<Place>) => {
      this.#place = e.detail;
      this.requestUpdate();
    };
    const conversation = html`<chat-conversation .key=${key} .seq=${seq} ?back=${hasLeft}
      @navigate=${go}></chat-conversation>`;

    // The next room of a key may have other members. It must not get the rest
    // of a sentence, or a file that the user is just choosing.
    return keyed(this.#lookup?.id, conversation);
  }
}
define("chat-room", ChatRoom);

function findRoom(mirror: Mirror, key: string): Promise<Lookup> {
  return mirror.resolve(key).then(
    (id) => ({ id }),
    (error) => ({ error }),
  );
}

/** hasFailed is also true for a fetch whose server is down or overloaded. */
function hasFailed(outcome: PromiseSettledResult<unknown>): boolean {
  if (outcome.status === "rejected") return true;
  const status = (outcome.value as Response | undefined)?.status ?? 0;
  return status >= 500 || status === 429;
}

declare global {
  interface HTMLElementTagNameMap {
    "chat-room": ChatRoom;
  }
}
