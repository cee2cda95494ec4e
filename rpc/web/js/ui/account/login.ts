import { Operation, type Account, type Client } from "chat-client";
import { css, html, nothing } from "lit";
import { ask } from "../widgets/dialog.ts";
import { showProgress } from "../widgets/progress.ts";
import { ChatElement, define } from "../core/element.ts";
import { explain } from "../core/errors.ts";
import { icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { session } from "../core/session.ts";

/** Login is the form to log in, to register, and to continue as a guest. */
class Login extends ChatElement {
  static properties = { isNew: { state: true }, isBusy: { state: true }, error: { state: true } };
  declare private isNew?: boolean;
  declare private isBusy?: boolean;
  declare private error?: string;

  static styles = css`
    chat-login {
      display: grid;
      flex: 1;
      padding: 16px;
      overflow-y: auto;
      background: var(--side);
    }
    chat-login form {
      display: grid;
      grid-template-columns: minmax(0, 1fr);
      gap: 14px;
      width: min(380px, 100%);
      margin: auto;
      padding: 28px;
      border: 1px solid var(--line);
      border-radius: calc(var(--radius) * 2);
      background: var(--paper);
    }
    chat-login .logo {
      justify-self: center;
      padding: 11px;
      border-radius: calc(var(--radius) * 1.7);
      background: var(--tint);
      color: var(--accent);
    }
    chat-login .logo svg {
      width: 26px;
      height: 26px;
    }
    chat-login h2 {
      font-size: 1.35em;
      text-align: center;
    }
    chat-login label {
      display: grid;
      gap: 4px;
      font-weight: 500;
    }
    chat-login :is(small, .other) {
      color: var(--soft);
      font-weight: 400;
    }
    chat-login .error:empty {
      display: none;
    }
    chat-login :is(.button, .other) {
      text-align: center;
    }
    chat-login .button {
      padding-block: 9px;
    }
    chat-login .button[aria-disabled="true"] {
      opacity: 0.6;
      cursor: progress;
    }
    chat-login button.other {
      color: var(--accent);
      font-weight: 550;
    }
    chat-login button.other:hover {
      text-decoration: underline;
    }
  `;

  protected firstUpdated() {
    // The form must not take the focus from the application's page.
    const isFree = document.activeElement === document.body && window === top;
    if (isFree) this.querySelector("input")!.focus({ preventScroll: true });
  }

  protected render() {
    const { registrationClosed, guestsAllowed } = session.settings ?? {};
    const isNew = this.isNew && !registrationClosed;
    const action = t(isNew ? "createAccount" : "logIn");
    const toggle = () => {
      this.isNew = !isNew;
      this.error = "";
    };

    return html`<form part="login" @submit=${(e: SubmitEvent) => this.#submit(e, !!isNew)}>
      <slot name="login"><span class="logo">${icon("thread")}</span></slot>
      <h2>${action}</h2>
      <label>${t("loginName")}
        <input class="field" name="name" dir="auto" autocomplete="username" autocapitalize="none" spellcheck="false"
          required />
      </label>
      <label>${t("password")}
        <input class="field" name="password" type="password" required minlength=${isNew ? 8 : nothing}
          autocomplete=${isNew ? "new-password" : "current-password"} />
        ${isNew ? html`<small>${t("passwordHint")}</small>` : nothing}
      </label>
      <p class="error" role="alert">${this.error ?? (session.error ? explain(session.error) : "")}</p>
      <button class="button primary" aria-disabled=${!!this.isBusy}>${action}</button>
      ${
        guestsAllowed
          ? html`<button type="button" class="button" @click=${this.#askGuest}>${t("continueAsGuest")}</button>`
          : nothing
      }
      ${
        registrationClosed
          ? html`<small class="other">${t("registrationClosed")}</small>`
          : html`<button type="button" class="other" @click=${toggle}
            >${t(isNew ? "toLogin" : "toRegistration")}</button>`
      }
    </form>`;
  }

  async #submit(e: SubmitEvent, isNew: boolean) {
    e.preventDefault();
    if (this.isBusy) return;

    const values = new FormData(e.target as HTMLFormElement);
    // The keyboards of phones add a space after a word.
    const name = (values.get("name") as string).trim();
    const password = values.get("password") as string;

    this.isBusy = true;
    this.error = "";
    const loggingIn = logIn(async (client) => {
      if (isNew) await new Operation(client).accounts.register({ name, password });
      this.isNew = false; // if the login fails, the account exists anyway
      return client.login(name, password);
    }).catch((err) => {
      this.error = explain(err);
    });
    await showProgress(this, loggingIn);
    this.isBusy = false;
  }

  #askGuest() {
    const fields = [{ name: "displayName", label: t("guestName"), hint: t("guestNameHint") }];
    const question = { title: t("continueAsGuest"), text: t("guestAbout"), fields, action: t("guestContinue") };
    ask(this, question, ({ displayName }) => logIn((client) => client.loginAsGuest(displayName)));
  }
}
define("chat-login", Login);

async function logIn(start: (client: Client) => Promise<Account>) {
  await session.logIn(start);
  // The session also works without a label.
  void session.client.accounts.updateSession({ label: describeDevice() }).catch(() => {});
}

// The first match counts, because browsers also name their predecessors.
const browsers = { Edge: /Edg/, Firefox: /Firefox|FxiOS/, Chrome: /Chrom|CriOS/, Safari: /Safari/ };
const systems = {
  Android: /Android/,
  iOS: /iPhone|iPad/,
  Windows: /Windows/,
  macOS: /Mac/,
  ChromeOS: /CrOS/,
  Linux: /Linux/,
};

/** describeDevice returns a label such as "Firefox on Linux". */
function describeDevice(): string {
  const find = (patterns: Record<string, RegExp>) =>
    Object.keys(patterns).find((name) => patterns[name].test(navigator.userAgent));
  const browser = find(browsers);
  const system = find(systems);
  return browser && system ? t("deviceLabel", { browser, system }) : (browser ?? system ?? "");
}
