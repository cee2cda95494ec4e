import { timestampDate, type Session } from "chat-client";
import { css, html, nothing } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { ask } from "../widgets/dialog.ts";
import { ChatElement, define } from "../core/element.ts";
import { explain } from "../core/errors.ts";
import { icon } from "../core/icons.ts";
import { formatDayAndTime, t } from "../core/locale.ts";
import { openPanel } from "../widgets/panel.ts";
import { isolate } from "../core/person.ts";
import { operation, session } from "../core/session.ts";

/** No event reports a login or a logout, so the list is read at this interval. */
const pollMs = 5000;

/** showSessions lists the sessions of the user in the panel. */
export const showSessions = (from: Element) =>
  openPanel(from, { title: t("sessions"), body: html`<chat-sessions></chat-sessions>` });

/** Sessions shows the current session, and then the others, newest first. */
class Sessions extends ChatElement {
  static properties = { sessions: { state: true }, error: { state: true } };
  declare private sessions?: Session[];
  declare private error?: string;

  static styles = css`
    chat-sessions {
      display: grid;
      grid-template-columns: minmax(0, 1fr);
      gap: 10px;
      padding: 10px 16px;
    }
    chat-sessions li {
      display: flex;
      align-items: center;
      gap: 12px;
      padding: 8px 0;
    }
    chat-sessions li > span {
      display: grid;
      flex: 1;
      min-width: 0;
    }
    chat-sessions :is(svg, small, .note) {
      color: var(--soft);
    }
    chat-sessions :is(.button, .note) {
      font-size: 0.9em;
    }
    chat-sessions .button {
      justify-self: start;
      padding: 4px 11px;
    }
  `;

  #pollTimer?: ReturnType<typeof setInterval>;
  #loads = 0; // that are running

  connectedCallback() {
    super.connectedCallback();
    void this.#load();
    this.#pollTimer = setInterval(() => {
      if (!document.hidden && !this.#loads && !this.error) void this.#load();
    }, pollMs);
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    clearInterval(this.#pollTimer);
  }

  /** #load reads the sessions, after a change if there is one. */
  async #load(change?: Promise<unknown>) {
    this.#loads++;
    try {
      await change;
      const { sessions } = await session.client.accounts.listSessions({});
      this.sessions = sessions.reverse().sort((a, b) => +b.current - +a.current);
      this.error = undefined;
    } catch (err) {
      this.error = explain(err);
    }
    this.#loads--;
  }

  protected render() {
    return html`<ul>${repeat(
      this.sessions ?? [],
      (s) => s.id,
      (s) => this.#renderSession(s),
    )}</ul>
      ${
        this.error
          ? html`<p class="error" role="alert">${this.error}</p>
            <button type="button" class="button" @click=${() => this.#load()}>${t("retry")}</button>`
          : html`<p class="note">${t(this.sessions ? "sessionsAbout" : "loading")}</p>`
      }`;
  }

  #renderSession({ id, label, current, createTime }: Session) {
    const name = label || t("unnamedSession");
    const fields = [{ name: "label", label: t("sessionName"), value: label, required: true }];
    const rename = () =>
      ask(this, { title: t("renameSession"), fields, action: t("save") }, async (values, op) => {
        await op.accounts.updateSession(values);
        await this.#load();
      });
    const end = () => this.#load(operation().accounts.logout({ sessionId: id }));

    const time = formatDayAndTime(timestampDate(createTime!));
    const detail = current ? t("thisSession") : t("sessionSince", { time });
    return html`<li>
      ${icon("device")}<span><bdi class="ellipsis">${name}</bdi><small>${detail}</small></span>
      <button type="button" class="button" @click=${current ? rename : end}
        aria-label=${current ? nothing : t("endNamedSession", { name: isolate(name) })}
        >${t(current ? "renameSessionItem" : "endSession")}</button>
    </li>`;
  }
}
define("chat-sessions", Sessions);
