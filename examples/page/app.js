import { Client, Mirror, threadKey } from "/chat/client.js";
import { accountItems, endSession, remembered, logIn } from "./account.js";
import { $, isTouch, setText } from "./dom.js";
import { explain } from "./errors.js";
import { startFiles } from "./files.js";
import { ViewHeaders } from "./header.js";
import { openMenu } from "./menu.js";
import { clearUnreadMark, countNotifying, formatUnread, nextUnmute, notifies } from "./notifications.js";
import { closePanel } from "./panel.js";
import { drawAvatar, drawName, loadNames, senderName, watchPeople } from "./person.js";
import { startPush } from "./push.js";
import { describePlace, title } from "./room.js";
import { Rooms } from "./rooms.js";
import { View } from "./view.js";

// A host program with its own users says in session.json who is logged in; see
// page.go. Otherwise the page shows its own form to log in.
const response = await fetch(`session.json${location.search}`).catch(() => null);
const session = response?.ok ? await response.json() : {};
const { user, token } = session.user ? session : remembered();
if (user) show(new Client({ endpoints: session.endpoints, token, user }), user);
else logIn(session.endpoints);

/**
 * show opens the chat of a user. The chat stays open until the page is loaded
 * again.
 */
function show(chat, me) {
  $("#app").hidden = false;
  startFiles(chat);
  const mirror = new Mirror(chat, { user: me, rooms: 200, storage: sessionStorage });
  const app = { chat, mirror, me, roomId: "", open, settings: {}, hostStartsConversations: false };
  app.main = new View(app, $("#room"));
  app.thread = new View(app, $("#thread"));
  const parts = [new Rooms(app), new ViewHeaders(app), app.main, app.thread];

  /**
   * open shows a room or a thread. If seq is set, it also jumps to that
   * message. The address of the page names the conversation, so that the
   * browser's back button works.
   */
  function open(id, seq) {
    const key = mirror.get(id)?.key ?? id;
    const [roomId, rootSeq] = key.split("/");
    const view = rootSeq ? app.thread : app.main;
    const isOther = key !== (app.thread.key || app.roomId);
    const address = key ? `#${key}` : location.pathname + location.search;
    if ([id, key].includes(location.hash.slice(1))) history.replaceState(null, "", address);
    else history.pushState(null, "", address);
    document.body.classList.toggle("reading", key !== "");
    // The panel would cover the messages.
    if (isOther || rootSeq || (seq && matchMedia("(max-width: 68rem)").matches)) closePanel();
    app.roomId = roomId;
    app.main.open(roomId);
    app.thread.open(rootSeq ? key : "");
    clearUnreadMark(app);
    draw();
    // On a phone, the keyboard would cover the messages.
    if (isOther && !isTouch() && document.hasFocus()) view.composer.focus();
    if (roomId && !mirror.get(roomId)) openIfThread(roomId, seq);
    if (seq) view.messages.jump(seq);
  }

  /**
   * openIfThread opens a thread by its ID. The mirror does not know the ID of a
   * thread that the user does not follow, but a saved message can name it.
   */
  async function openIfThread(roomId, seq) {
    // If the call fails, the page shows no room.
    const { room } = await chat.rooms.getRoom({ roomId }).catch(() => ({}));
    if (!room?.threadRoot || app.roomId !== roomId) return;
    history.replaceState(null, "", `#${threadKey(room.threadRoot)}`);
    open(threadKey(room.threadRoot), seq);
  }
  addEventListener("popstate", () => open(location.hash.slice(1)));
  startPush(app, session.pushKey);
  loadSettings(app).then(() => planDraw());
  // No event reports a change of the settings, so the page reads them again
  // whenever it becomes visible.
  document.addEventListener("visibilitychange", () => document.hidden || loadSettings(app));

  drawAccount(app);
  $("#account").onclick = (e) => openMenu(e.currentTarget, accountItems(app, !session.user));
  // A thread behind the panel becomes visible, and has to be marked as read.
  $("#panel").onclose = planDraw;
  addEventListener("keydown", (e) => {
    if (e.key !== "k" || !(e.ctrlKey || e.metaKey)) return;
    e.preventDefault();
    document.body.classList.remove("reading");
    $("#find").focus();
  });

  mirror.subscribe((event) => {
    if (event?.kind.case === "message") announce(app, event.kind.value);
    planDraw();
  });

  // Many events can arrive within one frame of the screen. planDraw combines
  // them into one change of the document.
  let isPlanned = false;
  function planDraw() {
    if (isPlanned) return;
    isPlanned = true;
    if (document.hidden) setTimeout(draw);
    else requestAnimationFrame(draw);
  }
  // A hidden page gets no frames, so a draw that is still planned runs at once.
  document.addEventListener("visibilitychange", () => isPlanned && draw());

  let isFirst = true;
  let muteTimer = 0;
  function draw() {
    isPlanned = false;
    drawAccount(app);
    if (mirror.state === "ended") return end(mirror.error);
    // chat.css could use #app:has() instead of this class. But the browser
    // would then compute the styles of all messages again for each new message.
    document.body.classList.toggle("with-thread", !!app.thread.mirrored);
    for (const part of parts) part.draw();
    $("#none").hidden = !!app.main.room || mirror.state === "loading";
    watchPeople(app);
    clearTimeout(muteTimer);
    muteTimer = setTimeout(planDraw, nextUnmute(mirror));
    setText($("title"), documentTitle(app));
    if (isFirst && mirror.state === "live") {
      isFirst = false;
      if (!location.hash) history.replaceState(null, "", `#${firstRoom(mirror)}`);
      open(location.hash.slice(1));
    }
  }

  function end(err) {
    // The host program logs in its own users, so the page shows them no form.
    if (session.user) setText($("#state"), explain(err));
    else endSession(explain(err));
  }
}

async function loadSettings(app) {
  // The page works without the settings, because the cluster checks its limits
  // in any case.
  const response = await app.chat.cluster.getSettings({}).catch(() => null);
  if (!response) return;
  app.settings = response.settings;
  app.hostStartsConversations = response.hostStartsConversations;
}

/**
 * firstRoom returns the room with the newest message. It returns "" on a phone,
 * which shows the list of conversations first.
 */
function firstRoom({ rooms }) {
  const isPhone = matchMedia("(max-width: 35.99rem)").matches;
  return (
    (!isPhone && rooms.find((r) => r.messages.length && !r.room.notificationSettings?.markedUnread)?.room.id) || ""
  );
}

function drawAccount({ mirror, me }) {
  const { state } = mirror;
  drawAvatar($("#account .avatar"), mirror, me);
  drawName($("#account .name"), mirror, me);
  $("#state").className = state;
  setText($("#state"), { loading: "connecting", live: "connected" }[state] ?? "reconnecting");
}

function documentTitle({ mirror, roomId }) {
  const unread = [...mirror.rooms, ...mirror.threads].reduce((n, { room }) => n + countNotifying(mirror, room), 0n);
  const room = mirror.get(roomId)?.room;
  return `${unread ? `(${formatUnread(unread)}) ` : ""}${room ? `${title(room, mirror)} – ` : ""}chat`;
}

/** announce lets screen readers read a new message of another user. */
async function announce({ mirror, me, roomId }, message) {
  const room = mirror.get(message.roomId)?.room;
  if (!room || message.sender === me) return;
  if (!notifies(mirror, room, message, me) && room.id !== roomId) return;
  await loadNames(mirror, [message.sender]);
  const line = document.createElement("p");
  const sender = senderName(mirror, message);
  line.textContent = `${sender}${room.peer ? "" : describePlace(mirror, room.id)}: ${message.text}`;
  $("#announcer").append(line);
  if ($("#announcer").childElementCount > 20) $("#announcer").firstElementChild.remove();
}
