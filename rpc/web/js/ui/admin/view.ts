import { reason } from "chat-client";
import type { AdminClient } from "chat-client/admin";
import { html, nothing, type PropertyValues } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { ChatElement, define } from "../core/element.ts";
import { addEnglish, t, type Strings } from "../core/locale.ts";
import { session } from "../core/session.ts";
import { admin as english } from "../core/strings/admin.ts";
import { renderClosed, renderWaiting } from "../widgets/notice.ts";
import { accountsSection } from "./accounts.ts";
import { clusterSection } from "./cluster.ts";
import { membersSection } from "./members.ts";
import { notice } from "./parts.ts";
import { reportsSection } from "./reports.ts";
import { restrictionsSection } from "./restrictions.ts";
import { roomsSection } from "./rooms.ts";
import type { AdminSection, AdminSelection, Section, View } from "./section.ts";
import { settingsSection } from "./settings.ts";
import { styles } from "./styles.ts";

addEnglish(english);

const sections: Record<AdminSection, [title: keyof Strings, start: Section]> = {
  reports: ["adminReports", reportsSection],
  accounts: [
    "adminAccounts",
    (view, selection) => (selection.restrictions ? restrictionsSection : accountsSection)(view, selection),
  ],
  rooms: ["rooms", (view, selection) => (selection.room ? membersSection : roomsSection)(view, selection)],
  settings: ["adminSettings", settingsSection],
  cluster: ["adminCluster", clusterSection],
};

/** AdminView is the content of <chat-admin>, which loads it on demand. */
class AdminView extends ChatElement implements View {
  static properties = { admin: {}, wanted: {}, selection: {} };
  static styles = styles;

  declare admin: AdminClient;
  declare createAdmin: View["createAdmin"];
  declare wanted?: string; // the section, which may come from an address
  declare selection?: AdminSelection;

  #draw?: () => unknown;
  #takesFocus = false;
  #cluster?: string;

  get section(): AdminSection {
    return Object.hasOwn(sections, this.wanted ?? "") ? (this.wanted as AdminSection) : "reports";
  }

  /** Each call has a new selection, so the current section loads again. */
  open(section: AdminSection, selection: AdminSelection = {}) {
    if (!this.isConnected) return; // a late response to the previous user
    this.#takesFocus = true;
    this.dispatchEvent(new CustomEvent("section", { detail: { section, selection } }));
  }

  connectedCallback() {
    super.connectedCallback();
    this.requestUpdate(); // loads the section again
  }

  disconnectedCallback() {
    super.disconnectedCallback();
    this.#reset();
  }

  protected willUpdate(changed: PropertyValues) {
    // After a restore, a report may show a message whose number another one has.
    const cluster = session.mirror?.checkpoint?.cluster;
    const hasStaleReports = this.section === "reports" && !!this.#cluster && cluster !== this.#cluster;
    this.#cluster = cluster;
    if (changed.size || hasStaleReports) this.#reset();
  }

  /** #reset drops the section and its dialogs, which can show a token. */
  #reset() {
    this.#draw = undefined;
    for (const dialog of (this.getRootNode() as ParentNode).querySelectorAll("dialog")) dialog.close();
  }

  protected updated(changed: PropertyValues) {
    if (!changed.size || !this.#takesFocus) return;
    this.#takesFocus = false;
    this.querySelector("h2")?.focus();
  }

  protected render() {
    const tabs = Object.entries(sections).map(
      ([name, [title]]) => html`<button type="button" aria-current=${name === this.section ? "page" : "false"}
        @click=${() => this.open(name as AdminSection)}>${t(title)}</button>`,
    );
    return html`<div class="bar" part="header">
        <slot name="start"></slot><nav aria-label=${t("administration")}>${tabs}</nav><slot name="end"></slot>
      </div>
      <div class="section" part="section">${this.#renderSection()}</div>`;
  }

  #renderSection() {
    if (!this.isConnected) return nothing;
    const { state, error } = session;
    if (state === "loggedOut")
      return !error || reason(error) === "UNAUTHENTICATED" ? notice(t("adminLogIn")) : renderClosed();
    // Without a leader, the session may not start, but the status is available.
    if (state === "starting" && this.section !== "cluster") return renderWaiting();

    const [, start] = sections[this.section];
    this.#draw ??= start(this, this.selection ?? {});
    return keyed(this.#draw, this.#draw());
  }
}
define("chat-admin-view", AdminView);
