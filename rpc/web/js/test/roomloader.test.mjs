import assert from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { RoomLoader } from "../client/store/roomloader.ts";
import { TaskQueue } from "../client/store/tasks.ts";
import { RoomSchema } from "../gen/raftchat/v1/room_pb.ts";

test("a long list of rooms begins with small pages, and needs few calls", async () => {
  const all = Array.from({ length: 1000 }, (_, i) => create(RoomSchema, { id: `r${i}` }));
  const sizes = [];
  const listRooms = async ({ pageSize, pageToken = "0" }) => {
    sizes.push(pageSize);
    const end = Number(pageToken) + pageSize;
    return { rooms: all.slice(Number(pageToken), end), nextPageToken: end < all.length ? String(end) : "" };
  };
  const store = { rooms: [], threads: [], watched: [], get() {}, notify() {}, setRoom: (r) => store.rooms.push(r) };
  store.selectThreads = () => [];

  const { signal } = new AbortController();
  const loader = new RoomLoader({ rooms: { listRooms } }, store, new TaskQueue(signal), { pageSize: 50 });
  loader.setFirstPage(await loader.readFirstPage(signal), []);
  while (loader.hasNextPage) await loader.loadNextPage();

  assert.deepEqual(sizes, [50, 50, 100, 200, 200, 200, 200]);
  assert.deepEqual(store.rooms, all);
});
