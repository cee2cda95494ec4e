import type { Attachment } from "../../gen/raftchat/v1/message_pb.ts";
import type { UploadOptions } from "../api/files.ts";
import type { FirstReads } from "./firstreads.ts";
import type { MirrorStorage } from "./journalstorage.ts";
import type { OutgoingFile } from "./mirroredroom.ts";

/** MirrorOptions configures a Mirror. */
export interface MirrorOptions {
  /** The name of the user who is logged in, as in Account.name. */
  user: string;

  /**
   * The number of messages that the mirror keeps of a room that nobody has
   * opened. It is also the number of messages that Mirror.loadEarlier
   * reads. The default is 50, and the maximum 100.
   */
  recent?: number;

  /**
   * The number of rooms that the mirror loads at the start, and at least with each
   * call of Mirror.loadRooms. The default is 50, and the maximum 500.
   */
  rooms?: number;

  /**
   * The place where the mirror stores unsent messages and waiting changes, so that
   * it can send them after a reload of the page. Without a storage, a reload loses
   * them. Tabs can share localStorage: what one tab has left is sent once by the
   * next. Call clearStorage when the user logs out.
   */
  storage?: MirrorStorage;

  /**
   * This function receives the key with which the storage can encrypt its items;
   * see GetOwnAccountResponse.storageKey. It is called before the mirror sends the
   * stored items, and again after a restore. The key is undefined if the
   * application denies GetOwnAccount. If that call fails in another way, the
   * mirror works on, retries the call, and calls the function after a success.
   */
  onStorageKey?: (key?: Uint8Array) => void;

  /**
   * The function that uploads one of Draft.files. It finds the content, and
   * passes it with the options to Files.upload. The mirror calls it again after
   * a retryable error, and if the cluster has lost the upload. So keep the
   * content until the message has left MirroredRoom.outgoing.
   */
  upload?: (file: OutgoingFile, o: UploadOptions) => Promise<Attachment>;

  /**
   * The function that finishes the text of an edit, and of a message whose page has
   * ended while it waited for the promise of Mirror.send.
   *
   * @internal
   */
  completeText?: (text: string) => Promise<string>;

  /**
   * Whether windows collapse runs of deleted messages, as the web components
   * need it. Other programs rely on windows that have each message.
   *
   * @internal
   */
  collapsesRuns?: boolean;

  /**
   * The first calls of the mirror, if the program has made them early.
   *
   * @internal
   */
  firstReads?: FirstReads;
}
