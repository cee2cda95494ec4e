import { parseThreadKey } from "./mirroredroom.ts";
import type { MirrorParts } from "./mirrorparts.ts";

/** The milliseconds between two reads of a thread that nothing reports on. */
const pollInterval = 5000;

/** The milliseconds between two reads of an archived room, or of a thread that the user does not follow. */
const silentPollInterval = 30_000;

/** The milliseconds between two reads of a growing message without events. */
const openPollInterval = 1000;

/** watchRoom implements Mirror.watch. isLoading is true until the rooms are known. */
export function watchRoom(parts: MirrorParts, keyOrId: string, isLoading: boolean): () => void {
  const { store, rooms, messages, memberMarkers, ownMarkers } = parts;
  const key = store.toKey(keyOrId);
  store.watched.push(key);

  if (store.addThread(key)) rooms.reload(key);
  else rooms.loadRoot(key);

  const roomId = parseThreadKey(key)?.roomId ?? key;
  if (roomId && !store.get(roomId) && !isLoading) void rooms.loadOptional(roomId);
  memberMarkers.reload([key]);
  store.notify();

  const stopPolls = startPolls(parts, key);
  let isWatching = true;
  return () => {
    stopPolls();
    if (isWatching) store.watched.splice(store.watched.indexOf(key), 1);
    isWatching = false;

    void ownMarkers.send(store.get(key)?.room.id ?? "");
    if (!store.watched.includes(key)) messages.closeWindow(key);
    store.removeIfUnused(key);
  };
}

/** startPolls reads what no event reports, until its result is called. */
function startPolls({ store, rooms, messages, visibility, signal }: MirrorParts, key: string): () => void {
  if (signal.aborted) return () => {};

  const pollReplies = () => {
    if (parseThreadKey(key) && !store.get(key)?.root) rooms.refreshPaced(key, "replies");
  };
  const pollSilent = () => {
    if (!visibility.isHidden) rooms.refreshPaced(key, "edits");
  };
  const timers = [
    setInterval(pollReplies, pollInterval),
    setInterval(pollSilent, silentPollInterval),
    setInterval(() => messages.reloadOpen(key), openPollInterval),
  ];

  const stop = () => {
    for (const timer of timers) clearInterval(timer);
    signal.removeEventListener("abort", stop);
  };
  signal.addEventListener("abort", stop);
  return stop;
}
