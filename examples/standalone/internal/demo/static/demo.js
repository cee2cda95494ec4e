import { Client, toRoom } from "/chat/client.js";

const $ = (selector) => document.querySelector(selector);
const number = (n) => n.toLocaleString("en");

/** setText skips an unchanged text, so that it is not announced again. */
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

const commands = document.querySelectorAll(".command");
let room = ""; // the ID of the room that both people see
let lastCommand = 0;
let ended = false;

/** update shows the state of the nodes, again and again. */
async function update() {
  if (!document.hidden) {
    const response = await fetch("demo/status").catch(() => null);
    if (!response?.ok) showEnd();
    else if (ended) location.reload(); // the new demo has other sessions
    else show(await response.json());
  }
  setTimeout(update, 250);
}

function show(status) {
  if (!room) {
    room = status.room;
    openChats(room);
  }

  const list = $("#nodes");
  while (list.childElementCount < status.nodes.length) {
    const item = document.createElement("li");
    item.append(document.createElement("strong"), document.createElement("span"));
    list.append(item);
  }

  status.nodes.forEach((node, i) => {
    const item = list.children[i];
    item.className = node.role;
    item.title = `process ${node.pid}`;
    setText(item.firstChild, node.id);
    setText(item.lastChild, node.text);
  });

  const hasLeader = status.nodes.some((node) => node.role === "leader");
  enableCommands(hasLeader && Date.now() - lastCommand > 1000);
  if (status.news) setText($("#news"), status.news);
  const { acknowledged, lost, doubled } = status.counts;
  setText($("#counts"), `${number(acknowledged)} test messages: ${number(lost)} lost, ${number(doubled)} duplicated`);
}

function showEnd() {
  ended = true;
  setText($("#news"), "The demo has ended. Start it again in the terminal.");
  $("#nodes").replaceChildren();
  enableCommands(false);
}

function enableCommands(isEnabled) {
  for (const button of commands) button.disabled = !isEnabled;
}

function openChats(room) {
  for (const section of document.querySelectorAll("main section")) {
    const frame = document.createElement("iframe");
    frame.title = section.textContent.trim();
    frame.src = `chat/?as=${section.id}#${room}`;
    section.append(frame);
  }
}

async function runCommand(path) {
  lastCommand = Date.now();
  enableCommands(false);
  await fetch(path, { method: "POST" }).catch(showEnd);
}

$("#add").onclick = () => runCommand("demo/add");
$("#pause").onclick = () => runCommand("demo/pause");
$("#kill").onclick = () => runCommand("demo/kill");

const lines = ["Can you read this?", "Yes.", "And now?", "Yes, everything arrives.", "In the right order?", "Look at the numbers."];
let conversation = null; // changes with each press of the button

/**
 * The button sends numbered messages as both people, one after the other, until
 * it is pressed again.
 */
$("#talk").onclick = async () => {
  conversation = conversation ? null : {};
  const current = conversation;
  $("#talk").setAttribute("aria-pressed", !!current);
  if (!current) return;

  try {
    const people = await Promise.all(["alice", "bob"].map(createClient));
    for (let n = 0; conversation === current; n++) {
      await people[n % 2].messages.send({ target: toRoom(room), text: `${n + 1}. ${lines[n % lines.length]}` });
      people[(n + 1) % 2].sendSignal({ target: toRoom(room), name: "typing" }).catch(() => {}); // signals may be lost
      await new Promise((resolve) => setTimeout(resolve, 700));
    }
  } catch (error) {
    if (conversation !== current) return;
    conversation = null;
    $("#talk").setAttribute("aria-pressed", false);
    setText($("#news"), `A message was not sent: ${error.message}`);
  }
};

async function createClient(user) {
  const response = await fetch(`chat/session.json?as=${user}`);
  return new Client(await response.json());
}

update();
