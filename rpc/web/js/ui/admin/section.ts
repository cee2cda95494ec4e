import type { Operation, Room } from "chat-client";
import type { AdminClient } from "chat-client/admin";
import { t } from "../core/locale.ts";
import { ask, type Question } from "../widgets/dialog.ts";
import type { MenuItem } from "../widgets/menu.ts";

/** AdminSection names a section of <chat-admin>. */
export type AdminSection = "reports" | "accounts" | "rooms" | "settings" | "cluster";

/** AdminSelection narrows a section. The history of a page can store it. */
export interface AdminSelection {
  /** The text in the search field of the accounts or the rooms. */
  pattern?: string;

  /** The user whose rooms are listed. */
  user?: string;

  /** The room whose members are listed. */
  room?: Pick<Room, "id" | "name" | "kind" | "key">;

  /** In the accounts: list the mutes and bans, of all users or of user. */
  restrictions?: boolean;
}

/** View is the element that shows the sections. */
export interface View extends HTMLElement {
  /** The client for reads. A change gets its client from askToChange. */
  admin: AdminClient;
  createAdmin(op: Operation): AdminClient;
  section: AdminSection;
  open(section: AdminSection, selection?: AdminSelection): void;
  requestUpdate(): void;
  updateComplete: Promise<unknown>;
}

/** Section starts to load a section, and returns the function that draws it. */
export type Section = (view: View, selection: AdminSelection) => () => unknown;

/** Change makes its calls with admin, which belongs to the operation of its dialog. */
export type Change = (values: Record<string, any>, admin: AdminClient) => Promise<unknown>;

/** askToChange is ask for a dialog that changes the cluster. */
export const askToChange = (view: View, question: Question, change: Change) =>
  ask(view, question, (values, op) => change(values, view.createAdmin(op)));

/**
 * afterDialog opens a further dialog once the present one has closed. It does
 * nothing if the view has left the page meanwhile, as it does at a logout.
 */
export function afterDialog(view: View, open: () => unknown) {
  setTimeout(() => {
    if (view.isConnected) open();
  });
}

/** changeItem returns a menu item that asks before it changes an object. */
export const changeItem = (
  view: View,
  name: string,
  question: Omit<Question, "title"> & { action: string },
  change: Change,
): MenuItem => ({
  label: `${question.action}…`,
  danger: question.danger,
  run: () => askToChange(view, { ...question, title: t("adminActionOn", { action: question.action, name }) }, change),
});
