import type { Account, Room } from "chat-client";
import { formatList, t } from "../core/locale.ts";
import { displayName, isolate } from "../core/person.ts";
import type { View } from "./section.ts";

/** findAccount returns the account with exactly this name, if there is one. */
export async function findAccount(view: View, name: string): Promise<Account | undefined> {
  const account = (await view.admin.listAccounts({ pattern: name, pageSize: 1 })).accounts[0]?.account;
  return account?.name === name ? account : undefined;
}

/** findRoom returns the room with an ID. With a user, it has that user's role. */
export async function findRoom(view: View, id: string, user = ""): Promise<Room | undefined> {
  const [room] = (await view.admin.listRooms({ pattern: id, user, pageSize: 1 })).rooms;
  return room?.id === id ? room : undefined;
}

/** roomName returns the name by which the lists show a room. */
export const roomName = (room: Room) => room.name || room.peer || room.otherMembers.join(", ") || t("deletedAccount");

/** formatSample lists the first names of a longer list, and counts the others. */
export function formatSample({ names, count }: { names: string[]; count: number }): string {
  const others = count - names.length;
  return formatList([...names.map(isolate), ...(others > 0 ? [t("adminMore", { count: others })] : [])]);
}

/**
 * Names has the display names of users. The mirror cannot provide them, because
 * it may know only the users who share a room with the operator.
 */
export class Names {
  #view: View;
  #chosen = new Map<string, string>();
  #queue: Promise<unknown> = Promise.resolve();

  constructor(view: View) {
    this.#view = view;
  }

  /** load reads the missing names one after the other, and draws the view again. */
  load(users: string[]) {
    for (const user of users) {
      if (!user || this.#chosen.has(user)) continue;
      this.#chosen.set(user, "");
      this.#queue = this.#queue.then(() => this.#read(user));
    }
  }

  async #read(user: string) {
    if (!this.#view.isConnected) return;
    try {
      this.#chosen.set(user, displayName(await findAccount(this.#view, user)));
      this.#view.requestUpdate();
    } catch {
      this.#chosen.delete(user); // The unique name suffices until the next load.
    }
  }

  /**
   * format differs from nameText in that it always shows the unique name, even
   * if that is an ID. An operator needs it to find the account.
   */
  format(user: string): string {
    const letters = [...(this.#chosen.get(user) ?? "")];
    if (!letters.length) return isolate(user || t("deletedAccount"));
    const chosen = letters.slice(0, 24).join("") + (letters.length > 24 ? "…" : "");
    return `${isolate(chosen)} ${isolate(`@${user}`)}`;
  }
}
