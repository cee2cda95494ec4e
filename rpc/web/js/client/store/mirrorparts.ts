import type { Client } from "../api/client.ts";
import type { Message } from "../../gen/raftchat/v1/message_pb.ts";
import type { Visibility } from "../base/visibility.ts";
import type { FailoverTransport } from "../transport/transport.ts";
import { createBadge } from "./badge.ts";
import { MemberMarkers } from "./membermarkers.ts";
import { MessageLoader } from "./messageloader.ts";
import type { MirrorOptions } from "./mirroroptions.ts";
import { Outbox } from "./outbox.ts";
import { OwnMarkers } from "./ownmarkers.ts";
import { Pacer } from "./pacer.ts";
import { ProfileCache } from "./profiles.ts";
import { RoomEvents } from "./roomevents.ts";
import { RoomLoader } from "./roomloader.ts";
import { RoomStore } from "./roomstore.ts";
import { SavedMessages } from "./saved.ts";
import { TaskQueue } from "./tasks.ts";
import { TypingTracker } from "./typing.ts";
import { windowSize } from "./window.ts";

/** Owner has what the parts need from their mirror. */
interface Owner {
  isBlocked: (user: string) => boolean;

  /** onMessages receives the messages of a room after each of its changes. */
  onMessages: (messages: Message[]) => void;

  /** onFailure receives an error after which the mirror cannot continue. */
  onFailure: (err: unknown) => void;
}

/** MirrorParts creates the parts of a Mirror, and connects them to each other. */
export class MirrorParts {
  /** The signal aborts when the mirror has closed. */
  readonly signal: AbortSignal;
  readonly visibility: Visibility;

  readonly tasks: TaskQueue;
  readonly outbox: Outbox;
  readonly store: RoomStore;
  readonly pacer: Pacer;
  readonly countUnread: () => number;
  readonly typing: TypingTracker;
  readonly profiles: ProfileCache;
  readonly ownMarkers: OwnMarkers;
  readonly memberMarkers: MemberMarkers;
  readonly messages: MessageLoader;
  readonly rooms: RoomLoader;
  readonly roomEvents: RoomEvents;
  readonly saved: SavedMessages;

  constructor(client: Client, o: MirrorOptions, signal: AbortSignal, owner: Owner) {
    this.signal = signal;
    this.visibility = (client.transport as FailoverTransport).visibility;

    this.tasks = new TaskQueue(signal);
    this.outbox = new Outbox({
      ...o,
      client,
      visibility: this.visibility,
      signal,
      getRoom: (key) => this.store.get(key),
      tasks: this.tasks,
      onRoom: (room) => this.rooms.setRoom(room, false),
      onOutgoing: (key, sent) => this.roomEvents.updateOutgoing(key, sent),
      onChanges: (done) => {
        if (done) this.rooms.refresh(done.roomId);
        if (done?.kind === "save") this.saved.set(done, !done.remove);
        this.store.notify();
      },
    });
    this.store = new RoomStore(o.user, this.outbox.views, owner.onMessages, o.collapsesRuns);
    this.saved = new SavedMessages(client, this.tasks, () => this.store.notify());
    this.pacer = new Pacer((key) => this.store.isLarge(key), signal);

    this.ownMarkers = new OwnMarkers(client, this.store, this.pacer, this.visibility, signal);
    this.typing = new TypingTracker(client, (roomId, typing) => this.store.publish(roomId, { typing }));
    this.profiles = new ProfileCache(client, this.pacer, {
      listMessages: () => this.store.listMessages(),
      reloadNaming: (users) => this.rooms.reloadNaming(users),
      onChange: () => this.store.notify(),
    });
    this.memberMarkers = new MemberMarkers(client, this.store, this.tasks, owner.isBlocked);

    const { store, tasks } = this;
    const recent = Math.min(o.recent || 50, windowSize / 2);
    this.messages = new MessageLoader(client, store, tasks, { ...this, recent });
    this.rooms = new RoomLoader(client, store, tasks, { ...this, pageSize: o.rooms || 50, onFailure: owner.onFailure });
    this.countUnread = createBadge(store, this.rooms, signal);
    this.roomEvents = new RoomEvents(store, this);
  }
}
