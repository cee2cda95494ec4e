import { createAdminClient } from "../admin.js";
import { Client } from "../client.js";
import { accountsSection } from "./accounts.js";
import { clusterSection } from "./cluster.js";
import { $ } from "./dom.js";
import { membersSection } from "./members.js";
import { reportsSection } from "./reports.js";
import { roomsSection } from "./rooms.js";
import { settingsSection } from "./settings.js";

// This page uses the session of the chat: that of the host program, or else the
// login that <chat-app> has stored.
const response = await fetch(`../session.json${location.search}`).catch(() => null);
const session = response?.ok ? await response.json() : {};
const { user, token } = session.user ? session : JSON.parse(localStorage.getItem("chat session") ?? "{}");
const chat = new Client({ endpoints: session.endpoints, token, user });
const app = { admin: createAdminClient(chat), chat, me: user, open };

/**
 * A section is a function of app and history.state that returns the content of
 * the page.
 */
const sections = {
  "#reports": reportsSection,
  "#accounts": accountsSection,
  "#rooms": (app, state) => (state.room ? membersSection : roomsSection)(app, state),
  "#settings": settingsSection,
  "#cluster": clusterSection,
};

$("#chat").search = location.search;
$("nav").onclick = (e) => {
  if (!e.target.hash) return;
  e.preventDefault();
  open(e.target.hash);
};
addEventListener("popstate", draw);
draw();
readClusterClock();

/**
 * open shows a section. The state of the section is kept in the history and not
 * in the address. Otherwise a forged link could show one room under the name of
 * another room.
 */
function open(hash, state) {
  history.pushState(state, "", hash);
  draw();
  $("h1").focus();
}

function draw() {
  const hash = location.hash in sections ? location.hash : "#reports";
  for (const a of $("nav").children) a.ariaCurrent = a.hash === hash ? "page" : null;
  $("dialog")?.close();
  $("main").replaceChildren(...sections[hash](app, history.state ?? {}));
}

/**
 * readClusterClock waits for the first frame of events, which contains the time
 * of the cluster. Operation IDs need that time if the clock of this device is
 * wrong.
 */
async function readClusterClock() {
  const live = new AbortController();
  const events = chat.events({ signal: live.signal, onLive: () => live.abort() });
  // If this fails, the section shows the same error.
  await events.next().catch(() => {});
}
