import type { Message } from "chat-client";
import { frameOf } from "./element.ts";
import { t } from "./locale.ts";
import { summarize } from "./message.ts";
import { loadNames, senderName } from "./person.ts";
import { session } from "./session.ts";

const maxLines = 20;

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
 * title of its room, if that is not the open one.
 */
export async function announce(from: Node, m: Message, room = "") {
  if (m.sender === session.user || m.silent || m.deleteTime || !from.isConnected) return;
  const log = prepareAnnouncer(from);
  await loadNames([m.sender]);
  const line = log.appendChild(document.createElement("p"));
  line.textContent = t(room ? "announcementIn" : "announcement", { name: senderName(m), room, text: summarize(m) });
  if (log.childElementCount > maxLines) log.firstElementChild!.remove();
}
