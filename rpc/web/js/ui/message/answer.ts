// This file shows what is special in the messages of bots and of the
// application: they can be written piece by piece, and they can offer choices.
import { StreamState, type Message } from "chat-client";
import { css, html, nothing } from "lit";
import { icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { lastSeen } from "../core/room.ts";
import { session } from "../core/session.ts";

export const answerStyles = css`
  .message > .progress {
    display: flex;
    align-items: center;
    gap: 8px;
    min-height: 30px;
    color: var(--soft);
    font-size: 0.87em;
  }
  .message > .progress .pulse {
    width: 8px;
    height: 8px;
    border-radius: 50%;
    background: var(--accent);
    animation: pulse 0.8s ease-in-out infinite alternate;
  }
  @keyframes pulse {
    to {
      opacity: 0.25;
    }
  }
  .message > .progress .button {
    display: flex;
    align-items: center;
    gap: 3px;
    margin-inline-start: 4px;
    padding: 2px 10px;
    padding-inline-start: 6px;
    color: var(--ink);
  }
  .message > .progress svg {
    width: 16px;
    height: 16px;
    fill: currentColor;
  }
  .message > .choices {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
    margin: 6px 0 4px;
  }
  .message > .choices .button {
    max-width: 100%;
    padding: 5px 13px;
    overflow: clip;
    overflow-wrap: anywhere;
    border-color: var(--accent);
    color: var(--accent);
    font-size: 0.93em;
  }
  @media (hover) {
    .message > .choices .button:hover {
      background: var(--tint);
    }
  }
`;

/** isOpen reports whether a message is still being written. */
export const isOpen = (m?: Partial<Message>) => m?.streamState === StreamState.OPEN && !m.deleteTime;

/** describeProgress says why a message is not complete, or returns "". */
export function describeProgress(m: Message): string {
  if (m.deleteTime || !m.streamState) return "";
  if (isOpen(m)) return t("answerOpen");
  return t(m.streamState === StreamState.STOPPED ? "answerStopped" : "answerInterrupted");
}

/** renderProgress shows that a message grows, or why it has ended early. */
export function renderProgress(m: Message, mayStop: boolean) {
  const text = describeProgress(m);
  const stop = () => session.mirror.change({ kind: "stop", roomId: m.roomId, seq: m.seq });
  if (!text) return nothing;
  return html`<p class="progress" part="progress">${isOpen(m) ? html`<span class="pulse"></span>` : nothing}${text}${
    isOpen(m) && mayStop
      ? html`<button type="button" class="button" part="stop" @click=${stop}>${icon("stop")}${t("stopAnswer")}</button>`
      : nothing
  }</p>`;
}

/**
 * choicesAt returns the replies to suggest below one of some messages. An answer
 * that has ended early has none of its own, so it repeats the sender's last ones.
 */
export function choicesAt(m: Message, messages: readonly Message[] = []): string[] {
  if (m.deleteTime || isOpen(m)) return [];
  if (!m.streamState) return m.choices;

  const earlier = messages.filter((e) => e.seq < m.seq && e.sender === m.sender && !e.streamState);
  return earlier.at(-1)?.choices ?? [];
}

/** renderChoices shows buttons that reply in the conversation with a key. */
export function renderChoices(m: Message, key: string) {
  const choose = (e: Event, text: string) => {
    session.mirror.send(key, { text, replyTo: m.seq, seenSeq: lastSeen(key) });
    e.target!.dispatchEvent(new Event("sent", { bubbles: true }));
  };
  return html`<div class="choices sudden" role="group" aria-label=${t("choices")}>${choicesAt(
    m,
    session.mirror.get(key)?.messages,
  ).map(
    (label) => html`<button type="button" class="button" part="choice" dir="auto"
      @click=${(e: Event) => choose(e, label)}>${label}</button>`,
  )}</div>`;
}
