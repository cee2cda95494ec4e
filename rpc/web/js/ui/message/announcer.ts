import type { Message } from "chat-client";
import { describeProgress, isOpen } from "./answer.ts";
import { frameOf } from "../core/element.ts";
import { formatList, t } from "../core/locale.ts";
import { awaitFormatting, plainText } from "./markdown.ts";
import { summarize } from "./message.ts";
import { loadNames, senderName } from "../core/person.ts";
import { session } from "../core/session.ts";

const maxLines = 20;

/**
 * The milliseconds for which a line stays in the log. A line is a copy, which
 * does not follow the deletion of its message or of its sender.
 */
const lineLifetime = 60_000;

/**
 * prepareAnnouncer returns the log that screen readers watch in the shadow root
 * of a node. They notice only a log that exists before its first line.
 */
export function prepareAnnouncer(from: Node): Element {
  const frame = frameOf(from);
  const properties = { className: "announcer spoken", role: "log", ariaLabel: t("newMessages") };
  const create = () => Object.assign(document.createElement("div"), properties);
  return frame.querySelector(".announcer") ?? frame.appendChild(create());
}

/**
 * announce lets screen readers read a new message of another user. room is the
 * title of its room, if that is not the open one. A message that is being
 * written is read once, when it has ended.
 */
export function announce(from: Node, m: Message, room = "") {
  if (isOpen(m)) announceAtEnd(from, m, room);
  else void speak(from, m, room, summarize);
}

/** The functions that end the wait for a message, by its room and number. */
const waits = new Map<string, () => void>();

function announceAtEnd(from: Node, { roomId, seq }: Message, room: string) {
  const { mirror } = session;
  const id = `${roomId} ${seq}`;
  waits.get(id)?.(); // the user has opened the room since the message began

  const unsubscribe = mirror.subscribe(() => {
    const r = mirror.get(roomId);
    const m = r && [...r.messages, r.last].find((m) => m?.seq === seq);
    if (isOpen(m)) return;

    unsubscribe();
    waits.delete(id);
    // The user waits for an answer in the open room, so it is not shortened.
    if (m) void speak(from, m, room, (m) => (!room && plainText(m)) || summarize(m));
  });
  waits.set(id, unsubscribe);
}

async function speak(from: Node, m: Message, room: string, toText: (m: Message) => string) {
  if (m.sender === session.user || m.silent || m.deleteTime || !from.isConnected) return;
  const log = prepareAnnouncer(from);
  const { mirror } = session;
  await Promise.all([loadNames([m.sender]), awaitFormatting(m)]);
  if (mirror !== session.mirror) return;

  const sentences = [
    t(room ? "announcementIn" : "announcement", { name: senderName(m), room, text: toText(m) }),
    m.text && describeProgress(m),
    m.choices.length && t("choicesAre", { choices: formatList(m.choices) }),
  ];

  const line = document.createElement("p");
  log.append(line);
  line.textContent = sentences.filter(Boolean).join("\n");
  setTimeout(() => line.remove(), lineLifetime);
  if (log.childElementCount > maxLines) log.firstElementChild!.remove();
}
