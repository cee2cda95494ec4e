// The menus, the panels and other small modules of all floors load as one file,
// elements/extras.ts. The floors below it must not import that file. So they
// know only this interface, and elements/loadextras.ts provides the loader.
import type { Attachment, Message, Mirror } from "chat-client";

/**
 * Extras is what elements/extras.ts exports. A module adds its own entry if that
 * needs a type of a higher floor, as composer/suggestions.ts does.
 */
export interface Extras {
  alertUser: (mirror: Mirror, news: { message: Message; wasWatched?: boolean }) => Promise<void>;
  continuePush: () => Promise<void>;
  subscribeToPush: () => Promise<void>;
  unsubscribeFromPush: () => Promise<void>;
  createRoom: (from: Element, title: string) => unknown;
  openMessageMenu: (anchor: HTMLElement, m: Message, key: string) => unknown;
  openReactions: (anchor: HTMLElement, m: Message) => unknown;
  showDetails: (from: Node, roomId: string) => void;
  showInvitees: (from: Node, roomId: string) => void;
  showSearch: (from: Element, roomId: string) => void;
  showViewer: (from: Element, photos: readonly Attachment[], index: number) => void;
}

let load: () => Promise<Extras>;

/** provideExtras is called once, before any element is defined. */
export function provideExtras(loader: () => Promise<Extras>) {
  load = loader;
}

export const loadExtras = (): Promise<Extras> => load();
