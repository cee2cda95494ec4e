// Each tab of the user receives a message, but only one may alert. So the tabs
// elect the one that can do it best, with Web Locks.
import type { Message, Mirror, MirroredRoom } from "chat-client";
import { notifies, permission } from "../account/notifications.ts";
import { showWithWorker } from "../account/push.ts";
import { mayPlay, playSound, soundTime, unlockSound } from "../account/sound.ts";
import { hasAttention } from "../core/attention.ts";
import { isWebKit, navigate, publicElements, type PublicElement } from "../core/element.ts";
import { locale, t } from "../core/locale.ts";
import { loadNames, senderName } from "../core/person.ts";
import { isPushOn } from "../core/push.ts";
import { isDirect, parentRoom, partnerOf, title } from "../core/room.ts";
import { session, sleep } from "../core/session.ts";
import { awaitFormatting } from "../message/markdown.ts";
import { summarize } from "../message/message.ts";
import { covers } from "../message/rows.ts";
import { findLoadedRoom, idOf, isHandled, isWatched, markHandled, type News } from "./alerts.ts";
import { viewsSettled } from "./loadviews.ts";
import type { ChatPopup } from "./chatpopup.ts";
import { ConversationElement } from "./conversationelement.ts";

/** The milliseconds in which all tabs have received a message. */
const electionTime = 1000;

/** The milliseconds for which a lock tells a late tab of the election. */
const lockTime = 30_000;

/** The milliseconds for which an alert waits for the room of its message. */
const roomTimeout = 10_000;

/** The milliseconds in which the messages of a room share one alert. */
const batchTime = 200;

/** The newest message of each room that is collecting a batch. */
const batches = new Map<string, News>();

/** The notification of each room, and the function that closes it. */
const shown = new Map<string, { notification: Notification; close(): void }>();

/** alertUser plays a sound and shows a notification, unless another tab does. */
export async function alertUser(mirror: Mirror, first: News) {
  const r = await waitForRoom(mirror, first.message.roomId);
  if (!r || !isCurrent(mirror) || !notifies(r.room, first.message)) return;

  const news = await collectBatch(first);
  if (!news || !isCurrent(mirror) || isOutdated(news)) return;

  const m = news.message;
  const named = [m.sender, ...(parentRoom(r.key)?.otherMembers ?? [])];
  const [isElected] = await Promise.all([elect(m, rank(r)), loadNames(named), awaitFormatting(m)]);
  if (!isElected || !isCurrent(mirror) || isHandled(m)) return;

  markHandled(m);
  if (!isWatched(m.roomId) && !isOutdated(news)) await deliver(r, news);
}

const isCurrent = (mirror: Mirror) => session.state === "open" && session.mirror === mirror;

const mayNotify = () => permission() === "granted";

/** collectBatch returns the last message of a batch to the caller with the first. */
async function collectBatch(news: News): Promise<News | undefined> {
  const { roomId } = news.message;
  const isFirst = !batches.has(roomId);
  batches.set(roomId, news);
  if (!isFirst) return;

  await sleep(batchTime);
  const last = batches.get(roomId);
  batches.delete(roomId);
  return last;
}

function waitForRoom(mirror: Mirror, id: string): Promise<MirroredRoom | undefined> {
  return new Promise((resolve) => {
    const finish = () => {
      unsubscribe();
      resolve(findLoadedRoom(mirror, id));
    };
    const unsubscribe = mirror.subscribe(() => findLoadedRoom(mirror, id) && finish());
    if (findLoadedRoom(mirror, id)) finish();
    else setTimeout(finish, roomTimeout);
  });
}

/**
 * rank is highest for a tab that may be about to show the message. Next is one
 * that can be heard, and then one that can open the conversation.
 */
function rank(r: MirroredRoom): number {
  const canOpen = !!findElement(r.key);
  if (canOpen && hasAttention()) return 4;

  const isAudible = mayPlay() || mayNotify(); // The system has a sound, too.
  return (isAudible ? 2 : 0) + (canOpen ? 1 : 0);
}

/**
 * elect reports whether this tab alerts for a message. Each tab announces its
 * rank in the name of a lock. The first tab that finds no higher rank wins.
 * Without Web Locks, each tab wins, and only the storage prevents a second alert.
 */
async function elect(m: Message, rank: number): Promise<boolean> {
  const name = `chat alert ${session.user} ${idOf(m)}`;
  await tryLock(`${name} ${rank}`, lockTime);
  await sleep(electionTime);

  const { held = [] } = (await navigator.locks?.query().catch(() => undefined)) ?? {};
  const isOutranked = held.some((lock) => lock.name!.startsWith(`${name} `) && Number(lock.name!.at(-1)) > rank);
  return !isOutranked && tryLock(name, lockTime);
}

/** tryLock holds a lock for some milliseconds, unless it is held already. */
function tryLock(name: string, ms: number): Promise<boolean> {
  return new Promise((resolve) => {
    const hold = (lock: Lock | null) => {
      resolve(!!lock);
      return lock && sleep(ms);
    };
    if (navigator.locks) navigator.locks.request(name, { ifAvailable: true }, hold).catch(() => resolve(true));
    else resolve(true);
  });
}

/** isOutdated reports whether a message is read, deleted or out of reach. */
function isOutdated({ message: m, wasWatched }: News): boolean {
  const r = session.mirror.get(m.roomId);
  if (!r || [...r.messages, r.last].some((copy) => copy?.deleteTime && covers(copy, m.seq))) return true;
  return r.room.readSeq >= (wasWatched ? m.seq + 1n : m.seq);
}

async function deliver(r: MirroredRoom, news: News) {
  const { mirror, user } = session;
  const { sound = true } = session.configuration;
  const isPermitted = mayNotify();
  const { heading, options } = describe(r, news.message);

  // The messages of several rooms can arrive together, and need only one sound.
  const needsSound = sound && (await tryLock("chat sound", soundTime));

  // Web Push may show the same message, at any time. The worker can prevent a
  // second alert only if it has all notifications, and if they make the sound.
  const usesWorker = isPermitted && isPushOn(user);
  const hasPlayed = needsSound && !usesWorker && (await playSound());
  if (!isPermitted || !isCurrent(mirror)) return;

  // Safari does not replace a notification that has the same tag.
  if (isWebKit()) shown.get(options.tag)?.close();

  const silent = !needsSound || hasPlayed;
  const notification = await (usesWorker ? showWithWorker : show)(heading, { ...options, silent });
  if (notification && isCurrent(mirror)) closeWhenOutdated(notification, news);
  else notification?.close();
}

/** describe returns the notification, with the tag and data of push-worker.js. */
function describe({ key, room }: MirroredRoom, m: Message) {
  const parent = parentRoom(key) ?? room;
  const isPersonal = isDirect(parent) || partnerOf(parent) === m.sender;
  const heading = isPersonal && !m.system ? senderName(m) : title(parent);
  const body = isPersonal || m.system ? summarize(m) : t("preview", { name: senderName(m), text: summarize(m) });

  // Some systems draw the characters that isolate a name.
  const clean = (text: string) => text.replace(/\p{Bidi_Control}/gu, "");
  const data = { roomId: parent.id, key, seq: Number(m.seq), url: location.href };
  return {
    heading: clean(heading) || t("messages"),
    options: { body: clean(body), lang: locale.language, tag: m.roomId, renotify: true, data },
  };
}

async function show(heading: string, options: NotificationOptions): Promise<Notification | undefined> {
  try {
    const notification = new Notification(heading, options);
    notification.onclick = () => {
      notification.close();
      window.focus();
      void openConversation(options.data.key);
    };
    return notification;
  } catch {
    return showWithWorker(heading, options); // Phones allow only that.
  }
}

/** closeWhenOutdated also closes a notification at the end of the session. */
function closeWhenOutdated(notification: Notification, news: News) {
  const { roomId } = news.message;
  const close = () => {
    unobserve();
    session.beforeClose.delete(close);
    if (shown.get(roomId)?.notification !== notification) return; // a newer one has its tag

    shown.delete(roomId);
    notification.close();
  };
  const unobserve = session.observe(() => {
    if (isOutdated(news) || isWatched(roomId)) close();
  });
  session.beforeClose.add(close);

  const replaced = shown.get(roomId);
  shown.set(roomId, { notification, close });
  replaced?.close();
}

/** findElement returns an element of the page that can open a conversation. */
function findElement(key: string): PublicElement | undefined {
  const room = parentRoom(key);
  const elements = [...publicElements].filter((e) => e.hasUser) as ChatPopup[];
  const hasRoom = (e: ChatPopup) =>
    e instanceof ConversationElement && !!room && (e.room ? e.room === room.id : !!room.key && e.roomKey === room.key);
  return elements.find(hasRoom) ?? elements.find((e) => e.listsRooms || e.localName === "chat-room-list");
}

/** openConversation shows a room or a thread after a click on its notification. */
async function openConversation(key: string) {
  const element = session.state === "open" && findElement(key);
  if (!element) return;

  if (element.localName === "chat-popup") (element as ChatPopup).open = true;
  else element.scrollIntoView({ block: "nearest" });
  await element.updateComplete;
  await viewsSettled; // which a popup may only just have requested
  element.requestUpdate();
  await element.updateComplete;

  const from = element.renderRoot.querySelector("chat-rooms, chat-conversation");
  if (from) navigate(from, { key });
}

// Only the worker can handle a click after the page is gone.
addEventListener("pagehide", () => {
  for (const { notification, close } of shown.values()) if (notification.onclick) close();
});

// Only Safari needs this. Other browsers remember that the user has clicked.
if (isWebKit()) {
  const unlock = () => session.configuration.sound !== false && unlockSound();
  for (const type of ["click", "keydown"]) addEventListener(type, unlock, true);
}

// push-worker.js reports a click on one of its notifications.
try {
  navigator.serviceWorker.addEventListener("message", ({ data }) => data?.chatOpen && openConversation(data.chatOpen));
  navigator.serviceWorker.startMessages();
} catch {
  // The page can have no service workers.
}
