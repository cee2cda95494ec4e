import { Client, Mirror, threadKey } from "/chat/client.js";
import { accountItems, endSession, remembered, logIn } from "./account.js";
import { $, isTouch, setText } from "./dom.js";
import { explain } from "./errors.js";
import { ViewHeaders } from "./header.js";
import { openMenu } from "./menu.js";
import { clearUnreadMark, countNotifying, nextUnmute, notifies } from "./notifications.js";
import { closePanel } from "./panel.js";
import { drawAvatar, drawName, watchPeople } from "./person.js";
import { startPush } from "./push.js";
import { describePlace, title } from "./room.js";
import { Rooms } from "./rooms.js";
import { View } from "./view.js";

// The host program says who is logged in, see page.go. Otherwise, the page has its own form.
const response = await fetch(`session.json${location.search}`).catch(() => null);
const session = response?.ok ? await response.json() : {};
const { user, token } = session.user ? session : remembered();
if (user) show(new Client({ endpoints: session.endpoints, token, user }), user);
else logIn(session.endpoints);

/** show opens the chat of a user. It lasts until the page is loaded again. */
function show(chat, me) {
  $("#app").hidden = false;
  const mirror = new Mirror(chat, { user: me, storage: sessionStorage });
  const app = { chat, mirror, me, roomId: "", open, settings: {} };
  app.main = new View(app, $("#room"));
  app.thread = new View(app, $("#thread"));
  const parts = [new Rooms(app), new ViewHeaders(app), app.main, app.thread];

  /** open shows a room or a thread, and optionally one of its messages. The address of the page names it, so that "back" works. */
  function open(id, seq) {
    const key = mirror.get(id)?.key ?? id;
    const [roomId, rootSeq] = key.split("/");
    const view = rootSeq ? app.thread : app.main;
    const isOther = key !== (app.thread.key || app.roomId);
    const address = key ? `#${key}` : location.pathname + location.search;
    if ([id, key].includes(location.hash.slice(1))) history.replaceState(null, "", address);
    else history.pushState(null, "", address);
    document.body.classList.toggle("reading", key !== "");
    if (isOther || rootSeq || (seq && matchMedia("(max-width: 68rem)").matches)) closePanel(); // it covers the messages
    app.roomId = roomId;
    app.main.open(roomId);
    app.thread.open(rootSeq ? key : "");
    clearUnreadMark(app);
    draw();
    if (isOther && !isTouch() && document.hasFocus()) view.composer.focus(); // on a phone, the keyboard would cover the messages
    if (roomId && !mirror.get(roomId)) openIfThread(roomId, seq);
    else if (seq) view.messages.jump(seq);
  }

  /** openIfThread is for the ID of a thread that the user does not follow, as in a saved message. */
  async function openIfThread(roomId, seq) {
    const { room } = await chat.rooms.getRoom({ roomId }).catch(() => ({})); // the page shows no room
    if (!room?.threadRoot || app.roomId !== roomId) return;
    history.replaceState(null, "", `#${threadKey(room.threadRoot)}`);
    open(threadKey(room.threadRoot), seq);
  }
  addEventListener("popstate", () => open(location.hash.slice(1)));
  startPush(app, session.pushKey);
  loadSettings(app);
  document.addEventListener("visibilitychange", () => document.hidden || loadSettings(app)); // settings have no events

  drawAccount(app);
  $("#account").onclick = (e) => openMenu(e.currentTarget, accountItems(app, !session.user));
  $("#panel").onclose = planDraw; // a thread behind it is now read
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

  // Many events can arrive within a frame of the screen. They cause one change of the document.
  let isPlanned = false;
  function planDraw() {
    if (isPlanned) return;
    isPlanned = true;
    if (document.hidden) setTimeout(draw);
    else requestAnimationFrame(draw);
  }
  document.addEventListener("visibilitychange", () => isPlanned && draw()); // a hidden page gets no frame

  let isFirst = true;
  let muteTimer = 0;
  function draw() {
    isPlanned = false;
    drawAccount(app);
    if (mirror.state === "ended") return end(mirror.error);
    // With #app:has() in chat.css instead, the browser would compute the styles of all messages for each new one.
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
    if (session.user)
      setText($("#state"), explain(err)); // the host program logs in its users
    else endSession(explain(err));
  }
}

async function loadSettings(app) {
  const response = await app.chat.cluster.getSettings({}).catch(() => null); // the cluster checks its limits in any case
  if (response) app.settings = response.settings;
}

/** firstRoom returns the room with the newest message, or "" on a phone, which shows the conversations first. */
function firstRoom({ rooms }) {
  const isPhone = matchMedia("(max-width: 35.99rem)").matches;
  return (!isPhone && rooms.find((r) => r.messages.length && !r.room.notificationSettings?.markedUnread)?.room.id) || "";
}

function drawAccount({ mirror, me }) {
  const { state } = mirror;
  drawAvatar($("#account .avatar"), mirror, me);
  drawName($("#account .name"), mirror, me);
  $("#state").className = state;
  setText($("#state"), { loading: "connecting", live: "connected" }[state] ?? "reconnecting");
}

function documentTitle({ mirror, roomId }) {
  const unread = [...mirror.rooms, ...mirror.threads].reduce((n, { room }) => n + countNotifying(room), 0n);
  const room = mirror.get(roomId)?.room;
  return `${unread ? `(${unread}) ` : ""}${room ? `${title(room, mirror)} – ` : ""}chat`;
}

/** announce lets screen readers read a new message of another person. */
function announce({ mirror, me, roomId }, message) {
  const room = mirror.get(message.roomId)?.room;
  if (!room || message.sender === me) return;
  if (!notifies(room, message, me) && room.id !== roomId) return;
  const line = document.createElement("p");
  line.textContent = `${message.sender}${room.peer ? "" : describePlace(mirror, room.id)}: ${message.text}`;
  $("#announcer").append(line);
  if ($("#announcer").childElementCount > 20) $("#announcer").firstElementChild.remove();
}
