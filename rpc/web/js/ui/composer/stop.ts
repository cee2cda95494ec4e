import { AccountKind, toRoom } from "chat-client";
import { css, html, nothing } from "lit";
import { adopt } from "../core/element.ts";
import { t } from "../core/locale.ts";
import { profile } from "../core/person.ts";
import { maySend } from "../core/room.ts";
import { session } from "../core/session.ts";
import { showProgress } from "../widgets/progress.ts";

const styles = css`
  chat-composer .status .stop {
    flex: none;
    min-height: 0 !important; /* the line keeps its height, also on a touch screen */
    margin-inline-end: auto;
    padding: 0 6px;
    color: var(--accent);
    font-weight: 600;
  }
`;

/**
 * renderStop offers to stop a bot that is typing in a conversation. Before its
 * first word, the bot has no message with such a button.
 */
export function renderStop(composer: Element, key: string) {
  const r = session.mirror.get(key);
  if (!r?.typing.some((user) => profile(user)?.kind === AccountKind.BOT) || !maySend(key)) return nothing;

  adopt(composer, styles);
  const stop = () => showProgress(composer, session.client.sendSignal({ target: toRoom(r.room.id), name: "stop" }));
  return html`<button type="button" class="stop" part="stop" @click=${stop}>${t("stopAnswer")}</button>`;
}
