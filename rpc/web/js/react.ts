"use client";
/**
 * This module has the elements of chat-client/ui as components for React 18
 * and later, and a hook for their mirror. It can be imported on a server, where
 * the components are empty tags.
 *
 *     <ChatRoom roomKey="order:4711" cards={{ order: OrderCard }} />
 *
 * @module
 */
import type { Message, Mirror, Room } from "chat-client";
import * as React from "react";
import { createPortal } from "react-dom";
import { registerCard, session, type Card, type MessageActions, type RoomFilter } from "./ui/index.ts";

export { addStrings, configure, logout, session } from "./ui/index.ts";

/** CardProps are the props of a component that shows a card. */
export interface CardProps<Data = any> {
  /** Message.data, parsed if it is JSON. Nothing checks its type. */
  data: Data;
  /** The message that has the card, in its current state. */
  message: Message;
}

/**
 * Cards has a component for each Message.type. A card is part of the tree of
 * its chat, so it can use contexts and state. If it throws, the message shows
 * its text.
 */
export type Cards = Record<string, React.ComponentType<CardProps>>;

type Tag = "chat-app" | "chat-popup" | "chat-room" | "chat-room-list" | "chat-unread";

type ElementProps<T extends Tag> = React.HTMLAttributes<HTMLElementTagNameMap[T]> &
  React.RefAttributes<HTMLElementTagNameMap[T]> & {
    /** The ID of a room, or "ROOM/SEQ" for the thread of a message. */
    room?: string;
  };

/** Each of these props receives the detail of an event. */
const events = {
  onMissingRoom: "chat-missing-room",
  onOpen: "chat-open",
  onTitle: "chat-title",
  onUnread: "chat-unread",
} as const;

/** Props has the props of all components. Each of them has a selection. */
interface Props {
  /** The key of a room, such as "order:4711". */
  roomKey?: string;

  /** Whether texts are in bubbles. Only ChatPopup has them by default. */
  layout?: "rows" | "bubbles";

  /** The names of the built-in actions to leave out, such as "thread pin". */
  hideActions?: string;

  /** Whether users can record voice messages. */
  voiceMessages?: boolean;

  /** messageActions returns further items for the menu of a message. */
  messageActions?: MessageActions;

  /** The id of the ChatRoom that shows the chosen conversation. */
  for?: string;

  /** filter chooses the conversations that the list shows. */
  filter?: RoomFilter;

  /** The components that show messages with a type. */
  cards?: Cards;

  /** messageFooter returns what appears below a message, such as a translation. */
  messageFooter?(message: Message, room: Room): React.ReactNode;

  /** roomLabel returns what the list adds to the row of a room, such as a status. */
  roomLabel?(room: Room): React.ReactNode;

  /** readOnlyNotice returns what replaces the field while the user may not send. */
  readOnlyNotice?(room: Room): React.ReactNode;

  /** Whether ChatPopup connects only when its window opens. */
  lazy?: boolean;

  /** onMissingRoom is called if the user has no room with the roomKey. */
  onMissingRoom?(detail: HTMLElementEventMap["chat-missing-room"]["detail"]): void;

  /** onOpen is called when the user goes to another conversation. */
  onOpen?(detail: HTMLElementEventMap["chat-open"]["detail"]): void;

  /** onTitle is called with the values for the title of the page. */
  onTitle?(detail: HTMLElementEventMap["chat-title"]["detail"]): void;

  /** onUnread is called after each change of the count. */
  onUnread?(detail: HTMLElementEventMap["chat-unread"]["detail"]): void;
}

type ContentProps = "cards" | "messageFooter" | "readOnlyNotice";
type ConversationProps = ContentProps | "layout" | "hideActions" | "voiceMessages" | "messageActions";
type ListProps = "filter" | "roomLabel" | "onOpen";
type RoomProps = ConversationProps | "roomKey" | "onMissingRoom";

/** ChatRoom shows one complete conversation. */
export const ChatRoom = component<"chat-room", RoomProps>("chat-room");

/** ChatPopup shows a button that opens one conversation, or their list. */
export const ChatPopup = component<"chat-popup", RoomProps | ListProps | "lazy" | "onUnread">("chat-popup");

/** ChatRoomList shows and finds the conversations of the user. */
export const ChatRoomList = component<"chat-room-list", "for" | ListProps>("chat-room-list");

/** ChatUnread shows the number of unread messages, of one room, a filtered list or all rooms. */
export const ChatUnread = component<"chat-unread", "roomKey" | "filter" | "onUnread">("chat-unread");

/** ChatApp shows the list of conversations beside the open one. */
export const ChatApp = component<"chat-app", ConversationProps | ListProps | "onTitle">("chat-app");

/** React 18 warns of a layout effect on a server. */
const useLayoutEffect = globalThis.document ? React.useLayoutEffect : React.useEffect;

function component<T extends Tag, P extends keyof Props>(tag: T): React.FC<ElementProps<T> & Pick<Props, P>> {
  function Component(props: Props & React.HTMLAttributes<HTMLElement>, ref: React.Ref<HTMLElement>) {
    const { onMissingRoom, onOpen, onTitle, onUnread, cards, messageFooter, roomLabel, readOnlyNotice, ...values } =
      props;
    const { roomKey, hideActions, voiceMessages, messageActions, filter, className, hidden, lazy, ...rest } = values;
    const element = React.useRef<HTMLElement>(null);
    React.useImperativeHandle(ref, () => element.current!, []);

    // React would not add listeners for custom events to HTML from a server.
    useLayoutEffect(() => {
      const target = element.current!;
      const removers = Object.entries(events).map(([prop, type]) => {
        const listener = (e: Event) => props[prop as keyof typeof events]?.((e as CustomEvent).detail);
        target.addEventListener(type, listener);
        return () => target.removeEventListener(type, listener);
      });
      return () => removers.forEach((remove) => remove());
    }, [onMissingRoom, onOpen, onTitle, onUnread]);

    // React 18 writes each prop of a custom element as a text with its own name.
    useLayoutEffect(() => void Object.assign(element.current!, { messageActions }), [messageActions]);
    useLayoutEffect(() => void Object.assign(element.current!, { filter }), [filter]);
    const attributes = {
      "room-key": roomKey,
      "hide-actions": hideActions,
      "voice-messages": voiceMessages || undefined,
      class: className,
      hidden: hidden || undefined,
      lazy: lazy || undefined,
    };

    // The element would add this attribute, which the HTML of a server must match.
    const tabIndex = tag === "chat-unread" ? undefined : 0;
    return React.createElement(
      React.Fragment,
      null,
      React.createElement(tag, { tabIndex, ...rest, ...attributes, ref: element }),
      cards && React.createElement(CardPortals, { element, cards }),
      ...Object.entries({ messageFooter, roomLabel, readOnlyNotice }).map(
        ([name, draw]) => draw && React.createElement(AdditionPortals, { element, name, draw }),
      ),
    );
  }

  return Object.assign(React.forwardRef(Component), { displayName: tag }) as React.FC<any>;
}

/** ShownCard is a place on the page that an element has asked React to fill. */
interface ShownCard {
  key: number;
  card: Card;
  container: HTMLElement;

  /** The arguments of the renderer, without the card. */
  args: any[];
}

/** CardStore knows the places that one renderer fills. */
class CardStore {
  #cards = new Map<Card, ShownCard>();
  #list?: ShownCard[];
  #listener?: () => void;
  #lastKey = 0;

  readonly list = () => {
    this.#list ??= [...this.#cards.values()];
    return this.#list;
  };

  readonly subscribe = (listener: () => void) => {
    this.#listener = listener;
    return () => (this.#listener = undefined);
  };

  /** render returns the same container after a change, so the state stays. */
  readonly render = (...args: unknown[]) => {
    const card = args.pop() as Card;
    const old = this.#cards.get(card);
    if (!old) {
      card.signal.addEventListener("abort", () => this.remove(card));
      this.#lastKey++;
    }

    const { key, container } = old ?? { key: this.#lastKey, container: document.createElement("div") };
    this.#cards.set(card, { key, container, card, args });
    this.#changed();
    return container;
  };

  remove(card: Card) {
    if (this.#cards.delete(card)) this.#changed();
  }

  #changed() {
    this.#list = undefined;
    this.#listener?.();
  }
}

type ElementRef = React.RefObject<HTMLElement | null>;

/** CardPortals draws the cards of an element into their containers. */
function CardPortals({ element, cards }: { element: ElementRef; cards: Cards }) {
  const [store] = React.useState(() => new CardStore());
  const types = Object.keys(cards);
  useLayoutEffect(() => {
    const removers = types.map((type) => registerCard(type, store.render, element.current!));
    return () => removers.forEach((remove) => remove());
  }, [JSON.stringify(types)]);

  return React.useSyncExternalStore(store.subscribe, store.list, store.list)
    .filter(({ args: [, message] }) => types.includes(message.type))
    .map((shown) => renderPortal({ store, shown, Content: CardContent, draw: cards[shown.args[1].type] }));
}

function CardContent({ shown, draw }: PortalProps) {
  const [data, message] = shown.args;
  return React.createElement(React.Suspense, { fallback: message.text }, React.createElement(draw, { data, message }));
}

/** AdditionPortals draws the results of a prop such as messageFooter. */
function AdditionPortals({ element, name, draw }: { element: ElementRef; name: string; draw: unknown }) {
  const [store] = React.useState(() => new CardStore());
  useLayoutEffect(() => {
    const target = Object.assign(element.current!, { [name]: store.render });
    return () => void Object.assign(target, { [name]: undefined });
  }, []);

  return React.useSyncExternalStore(store.subscribe, store.list, store.list).map((shown) =>
    renderPortal({ store, shown, Content: AdditionContent, draw }),
  );
}

/** An empty addition takes no space, and does not replace the message field. */
function AdditionContent({ shown, draw }: PortalProps) {
  useLayoutEffect(() => {
    const { card, container } = shown;
    const report = () => card.show(container.hasChildNodes() && container);
    const observer = new MutationObserver(report);
    observer.observe(container, { childList: true });
    report();
    return () => observer.disconnect();
  }, [shown]);
  return React.createElement(React.Suspense, null, draw(...shown.args));
}

interface PortalProps {
  store: CardStore;
  shown: ShownCard;
  Content: React.FC<PortalProps>;

  /** The component or the function of the application. */
  draw: any;
}

const renderPortal = (props: PortalProps) =>
  createPortal(React.createElement(Boundary, props), props.shown.container, props.shown.key);

/** Boundary keeps content that throws from hiding the page. */
class Boundary extends React.PureComponent<PortalProps> {
  state = { hasFailed: false };

  static getDerivedStateFromError = () => ({ hasFailed: true });

  componentDidCatch(error: unknown) {
    const { store, shown } = this.props;
    store.remove(shown.card); // the next change creates the content again
    shown.card.fail(error);
  }

  render() {
    return this.state.hasFailed ? null : React.createElement(this.props.Content, this.props);
  }
}

/** version counts the changes of the session. It is 0 until a hook needs it. */
let version = 0;

function subscribe(listener: () => void) {
  if (!version) {
    version++;
    session.subscribe(() => version++);
  }
  return session.subscribe(listener);
}

/**
 * useMirror returns a value from the mirror that the elements share, and draws
 * the component again when this value changes. The result is undefined on a
 * server, and while no user is logged in.
 *
 *     const rooms = useMirror((mirror) => mirror.rooms);
 */
export function useMirror<T>(select: (mirror: Mirror) => T): T | undefined {
  // Like an element, the component first lets the session confirm its user.
  const [isConfirmed, setConfirmed] = React.useState(false);
  React.useEffect(() => void Promise.resolve(session.confirmUser()).then(() => setConfirmed(true)), []);

  // select may return a new object each time, but React needs the same result
  // until something has changed.
  const read = React.useMemo(() => {
    let last: { version: number; value?: T } | undefined;
    return () => {
      if (last?.version !== version) {
        last = { version, value: isConfirmed && session.state === "open" ? select(session.mirror) : undefined };
      }
      return last.value;
    };
  }, [select, isConfirmed]);
  return React.useSyncExternalStore(subscribe, read, () => undefined);
}

declare module "react" {
  namespace JSX {
    interface IntrinsicElements {
      "chat-app": ElementProps<"chat-app">;
      "chat-popup": ElementProps<"chat-popup"> & { "room-key"?: string; lazy?: true };
      "chat-room": ElementProps<"chat-room"> & { "room-key"?: string };
      "chat-room-list": ElementProps<"chat-room-list"> & Pick<Props, "for">;
      "chat-unread": ElementProps<"chat-unread"> & { "room-key"?: string };
    }
  }
}
