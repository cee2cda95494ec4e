import type { CallOptions } from "@connectrpc/connect";
import type { Client } from "../api/client.ts";
import type { Room } from "../../gen/raftchat/v1/room_pb.ts";
import { clusterOf, isAfter } from "../base/cursor.ts";
import { retryable } from "../base/errors.ts";
import { sleep } from "../base/sleep.ts";
import { toKey, toRoom } from "../base/target.ts";
import { listMessages, listThreads } from "./calls.ts";
import { collapseRuns } from "./runs.ts";

/** The milliseconds for which the list waits for the room, which the program would ask for again. */
const roomPatience = 1000;

/** RoomName names a room by its ID or by its key. */
export type RoomName = { roomId: string } | { roomKey: string };

/** FirstPage has the newest rooms, and as many as are loaded. */
export interface FirstPage {
  rooms: Room[];
  nextPageToken: string;
  cursor: string;

  /** The keys of the loaded rooms that the page does not include. */
  omitted: Set<string>;

  /** The other responses, if they include all events up to the cursor. */
  reads?: FirstReads;
}

/**
 * FirstReads makes all calls with which a Mirror starts in one round trip. They
 * can begin before the user is known, and thus before the mirror exists.
 *
 * Each response says up to which cursor it includes the events. The subscription
 * starts at the oldest of these, so it has each change that a response lacks.
 */
export class FirstReads {
  readonly own: ReturnType<Client["accounts"]["getOwnAccount"]>;
  calls?: ReturnType<FirstReads["makeCalls"]>;

  #client: Client;
  #options: CallOptions;
  #cursors: string[] = [];

  /** The constructor asks only who the user is. */
  constructor(client: Client, signal: AbortSignal) {
    this.#client = client;
    this.#options = { signal, onHeader: (header) => void this.#cursors.push(header.get("Chat-Cursor") ?? "") };
    this.own = client.accounts.getOwnAccount({}, this.#options);
    this.own.catch(() => {});
  }

  /** begin makes the other calls, once. They include the newest messages of a room. */
  begin(room?: RoomName, pageSize = 50) {
    this.calls ??= this.makeCalls(pageSize, room);
    void Promise.allSettled(Object.values(this.calls));
  }

  private makeCalls(pageSize: number, name?: RoomName) {
    const client = this.#client;
    const o = this.#options;
    const target = name && ("roomId" in name ? toRoom(name.roomId) : toKey(name.roomKey));
    return {
      page: client.rooms.listRooms({ pageSize }, o),
      threads: listThreads(client, "", o),
      blocked: client.accounts.listBlockedAccounts({}, o),
      window: target && listMessages(client, target, 50, {}, collapseRuns, o),
      room: name && client.rooms.getRoom(name, o),
    };
  }

  /** readFirstPage has FirstPage.reads unless the mirror has to repeat the other calls. */
  async readFirstPage(): Promise<FirstPage> {
    const { page, threads, blocked, room, window } = this.calls!;
    const first = { ...(await page), omitted: new Set<string>() };
    const others = await Promise.allSettled([this.own, threads, blocked]);
    if (room) await Promise.race([Promise.allSettled([room, window]), sleep(roomPatience)]);

    const hasFailed = others.some((call) => call.status === "rejected" && retryable(call.reason));
    const cursor = !hasFailed && this.#findOldest(first.cursor);
    return cursor ? { ...first, cursor, reads: this } : first;
  }

  /** readRoom returns the room of begin, unless it may lack an event before a cursor. */
  async readRoom(cursor: string) {
    const [response, window] = await Promise.all([this.calls!.room, this.calls!.window]).catch(() => []);
    const room = response?.room;
    const isUsable = room && window?.messages.every((m) => m.roomId === room.id) && this.#findOldest(cursor) === cursor;
    return isUsable && !room.threadRoot && !room.archived ? { room, window: window! } : undefined;
  }

  /** #findOldest returns "" if a response has no cursor of the same cluster. */
  #findOldest(cursor: string): string {
    if (this.#cursors.some((c) => clusterOf(c) !== clusterOf(cursor))) return "";
    return this.#cursors.reduce((a, b) => (isAfter(a, b) ? b : a), cursor);
  }
}
