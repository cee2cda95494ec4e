import type { Room } from "chat-client";
import { session } from "../core/session.ts";

const pageSize = 500;

/** A search reads this many pages by itself. A team's archive can have hundreds. */
const pagesPerStep = 4;

/**
 * OwnRooms loads the user's rooms for a search, which the nodes offer only for
 * public rooms. The mirror has just the recent rooms, and no archived ones.
 */
export class OwnRooms {
  /** The archived rooms that are loaded, newest first. */
  archived: Room[] = [];

  #pageToken?: string; // undefined at first, and "" at the end
  #step?: Promise<void>;
  #isStale = false;

  /** Whether loadMore may find further rooms. */
  get hasMore() {
    return !!this.#pageToken;
  }

  /** load loads the active rooms and the newest archived ones, once. */
  async load() {
    await this.#step;
    if (this.#isStale) this.#pageToken = undefined;
    this.#isStale = false;
    if (this.#step || this.#pageToken === undefined) await this.loadMore();

    const { mirror } = session;
    while (mirror.hasMoreRooms) await mirror.loadRooms();
  }

  /** expire makes the next load read the archived rooms again. */
  expire() {
    this.#isStale = true;
  }

  loadMore(): Promise<void> {
    this.#step ??= this.#readPages().finally(() => (this.#step = undefined));
    return this.#step;
  }

  async #readPages() {
    for (let i = 0; i < pagesPerStep && this.#pageToken !== ""; i++) {
      const page = await session.client.rooms.listRooms({ archived: true, pageSize, pageToken: this.#pageToken });
      this.archived = [...(this.#pageToken ? this.archived : []), ...page.rooms];
      this.#pageToken = page.nextPageToken;
    }
  }
}
