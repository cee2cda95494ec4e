import { reason } from "chat-client";
import { css, html, nothing } from "lit";
import { explain, explainOutage } from "../core/errors.ts";
import { icon, type Icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { banOf } from "../core/restriction.ts";
import { retryDelay, session } from "../core/session.ts";

export const noticeStyles = css`
  .vacant {
    display: flex;
    flex-direction: column;
    align-items: center;
    justify-content: center;
    gap: 12px;
    flex: 1;
    min-height: 0;
    padding: 24px;
    overflow: clip;
    color: var(--soft);
    text-align: center;
    overflow-wrap: anywhere;
  }
  .vacant > svg {
    width: 56px;
    height: 56px;
    padding: 14px;
    border-radius: 50%;
    background: var(--hover);
  }
  .vacant > p {
    max-width: 26em;
  }
  .vacant > b {
    color: var(--ink);
    font-size: 1.13em;
  }
  .vacant > div {
    display: flex;
    gap: 8px;
    color: var(--ink);
  }
  /* Most waits are too short to be worth a word. */
  .vacant.waiting {
    animation: appear 0.3s 0.4s backwards;
  }
  @keyframes appear {
    from {
      opacity: 0;
    }
  }
`;

/** renderNotice fills the place of a conversation that cannot be shown. */
export const renderNotice = (sign: Icon, text: string, retry?: () => void) =>
  html`<div class="vacant" part="notice" role="status">${icon(sign)}<p>${text}</p>${
    retry ? html`<div><button type="button" class="button" @click=${retry}>${t("retry")}</button></div>` : nothing
  }</div>`;

/** renderWaiting says why the wait goes on, if that is known. */
export function renderWaiting(error?: unknown) {
  const text = error ? explainOutage(error) : t(session.isUnreachable ? "keepsTrying" : "loading");
  return html`<div class="vacant waiting" part="notice" role="status"><p>${text}</p></div>`;
}

/** renderClosed says why the session is not open. */
export function renderClosed() {
  const { state, error, needsLogin, reconnect } = session;
  if (state !== "loggedOut") return renderWaiting();
  const text = !error || reason(error) === "UNAUTHENTICATED" ? t("logInToChat") : explainOutage(error);
  return renderNotice(session.hasFailed ? "thread" : "lock", text, error && !needsLogin ? reconnect : undefined);
}

/**
 * renderRejection says why a room cannot be opened. The cluster does not tell a
 * non-member whether a private room exists.
 */
export function renderRejection(error: unknown, retry: () => void) {
  if (banOf(error)) return renderNotice("block", explain(error));
  return isClosed(error)
    ? renderNotice("lock", t("NO_SUCH_ROOM"))
    : renderNotice("thread", explainOutage(error), retry);
}

const isClosed = (error: unknown) => ["NO_SUCH_ROOM", "NOT_MEMBER"].includes(reason(error));

/**
 * retryRejection calls retry later, unless the error of renderRejection is
 * final. A ban is not final. failures is the number of attempts so far.
 */
export function retryRejection(error: unknown, failures: number, retry: () => void) {
  if (error && (!isClosed(error) || banOf(error))) setTimeout(retry, retryDelay(failures + 1));
}
