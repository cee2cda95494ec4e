import type { Client } from "chat-client";
import type { AdminClient } from "chat-client/admin";
import { css, html } from "lit";
import { guard } from "lit/directives/guard.js";
import type { AdminSection, AdminSelection } from "../admin/section.ts";
import { define, PublicElement } from "../core/element.ts";
import { retry } from "../core/lazy.ts";
import { t } from "../core/locale.ts";
import { session } from "../core/session.ts";
import { theme } from "../core/theme.ts";
import { noticeStyles, renderNotice, renderWaiting } from "../widgets/notice.ts";
import { loadViews } from "./loadviews.ts";

/** SectionDetail is the detail of the event "chat-section". */
export interface SectionDetail {
  section: AdminSection;
  selection: AdminSelection;
}

/**
 * ChatAdmin is the element <chat-admin>, in which operators manage reports,
 * accounts, rooms and settings, and check the cluster. It loads its code when
 * it enters the page. The nodes must have Options.Web.Admin.
 *
 * It does not change the address of the page. It fires "chat-section" when the
 * user goes to another section, so that the page can do that.
 */
export class ChatAdmin extends PublicElement {
  static properties = { section: {}, selection: { attribute: false } };

  /** The open section. The default is "reports". */
  declare section?: AdminSection;

  /**
   * What the section shows, such as the members of one room. Keep it in the
   * history and not in the address. Otherwise a forged link could show one room
   * under the name of another room.
   */
  declare selection?: AdminSelection;

  static styles = [
    theme,
    noticeStyles,
    css`
      .frame {
        overflow: auto;
        background: var(--paper);
      }
    `,
  ];

  #module?: "loading" | "failed" | { createAdminClient(chat: Pick<Client, "transport">): AdminClient };

  #user = ""; // to whom the selection belongs

  /** A selection can name a private room, which the next user must not see. */
  protected willUpdate() {
    if (this.#user && session.state === "loggedOut" && !session.error) this.selection = undefined;
    if (session.state !== "open") return;
    if (this.#user && this.#user !== session.user) this.selection = undefined;
    this.#user = session.user;
  }

  async #load() {
    this.#module = "loading";
    loadViews(); // which the module would otherwise request only when it has arrived
    this.#module = await Promise.all([retry(import("chat-client/admin")), retry(import("../admin/view.ts"))]).then(
      ([module]) => module,
      () => "failed" as const,
    );
    this.requestUpdate();
  }

  #open({ detail }: CustomEvent<SectionDetail>) {
    this.section = detail.section;
    this.selection = detail.selection;
    this.dispatchEvent(new CustomEvent("chat-section", { detail, bubbles: true, composed: true }));
  }

  protected content() {
    if (!this.#module) void this.#load();
    const module = this.#module;
    if (module === "failed") return renderNotice("lock", t("notLoaded"), () => this.#load());
    const isConfirming = session.state === "open" && !this.hasUser;
    if (typeof module !== "object" || !session.client || isConfirming) return renderWaiting(session.error);

    return html`<chat-admin-view .admin=${guard([session.client], () => module.createAdminClient(session.client))}
      .createAdmin=${module.createAdminClient} .wanted=${this.section} .selection=${this.selection}
      @section=${this.#open}></chat-admin-view>`;
  }
}
define("chat-admin", ChatAdmin);

declare global {
  interface HTMLElementTagNameMap {
    "chat-admin": ChatAdmin;
  }
}
