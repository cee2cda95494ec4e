import { hasMoved, type Checkpoint, type Mirror } from "chat-client";
import { session } from "../core/session.ts";
import type { Texts } from "../core/texts.ts";
import { createUpload, loadPreview, type Upload } from "../media/uploads.ts";

const prefix = "draft ";
const saveDelayMs = 500;

// The storage belongs to the application's page, and also holds unsent
// messages. So it keeps only the newest drafts within these limits.
const maxDrafts = 100;
const maxCharacters = 500_000;
const maxAgeMs = 30 * 86_400_000;

/** Typed is the content of the field. */
export interface Typed {
  text: string;

  /**
   * The users with IDs whom the text mentions. It has only their display names,
   * which other members may have, too.
   */
  chosen: { name: string; displayName: string }[];
}

/** Edit is the new text of a message that was sent before. */
export interface Edit extends Typed {
  seq: number;
  revision: number;
  original: string;
}

/** Content is everything that a new message consists of. */
export interface Content {
  typed: Typed;

  /** The sequence number of the message that is quoted, or 0. */
  replyTo: number;
  uploads: Upload[];

  /** The checkpoint of the sequence numbers, including that of a thread. */
  checkpoint?: Checkpoint;
}

/** Stored is the JSON of a draft in the storage. */
interface Stored {
  time: number;
  typed: Typed;
  replyTo: number;
  edit?: Edit;
  files: Upload[];
  checkpoint?: Checkpoint;
}

const empty: Typed = { text: "", chosen: [] };
const notStored: Stored = { time: 0, typed: empty, replyTo: 0, files: [] };

/**
 * Draft holds what the user has prepared in a room or a thread. It outlives the
 * composer. Its files stay on the device until the user sends them.
 *
 * All tabs share the stored draft. A tab writes only after a change of its own,
 * and first takes over what other tabs have changed. So a draft that one tab
 * has sent does not come back from another.
 */
export class Draft implements Content {
  typed = empty;
  replyTo = 0;
  uploads: Upload[] = [];
  checkpoint?: Checkpoint;

  /** An edit takes the place of the other content until it ends. */
  edit?: Edit;

  /** Whether a voice message waits for Send or Delete. It is not stored. */
  hasRecording = false;

  /** The listeners are called after each change. */
  readonly listeners = new Set<() => void>();
  readonly key: string;
  readonly mirror: Mirror = session.mirror;

  #store = session.storage;
  #files = session.files;
  #stored = notStored; // as this tab has last read or written it
  #timer?: ReturnType<typeof setTimeout>;
  #isSaved = true;
  #wasLocked = this.#store.isLocked; // at the last load
  #isChecking = false; // see followCluster

  constructor(key: string) {
    this.key = key;
    this.load();
  }

  /** The ID of the room, also for a thread. */
  get roomId() {
    return this.key.split("/")[0];
  }

  /** Whether the session of the draft goes on. */
  get isActive() {
    return session.state === "open" && session.mirror === this.mirror;
  }

  /** The text that the user has written: that of a changed edit, or else of a new message. */
  get text() {
    const { edit, typed } = this;
    return (edit && edit.text !== edit.original ? edit : typed).text.trim();
  }

  /** Whether the user has made something that is not sent. */
  get hasContent() {
    return !!this.text || this.uploads.length > 0 || this.hasRecording;
  }

  /** Whether the end of the page would lose something. */
  get isAtRisk() {
    const outgoing = this.mirror.get(this.key)?.outgoing ?? [];
    const files = [...this.uploads, ...outgoing.flatMap((o) => o.files)];
    return this.mirror.isAtRisk || !this.#isSaved || files.some((file) => this.#files.isAtRisk(file));
  }

  /** notify calls the listeners, for a change that is not stored. */
  notify() {
    for (const listener of [...this.listeners]) listener();
  }

  /** change saves a little later, so that no key waits for the storage. */
  change(fields: Partial<Content & { edit: Edit }>) {
    this.followCluster();
    Object.assign(this, fields);
    this.#timer ??= setTimeout(() => this.flush(), saveDelayMs);
    this.notify();
  }

  addFile(file: File) {
    const upload = createUpload(file);
    this.change({ uploads: [...this.uploads, upload] });
    this.flush(); // The content stays only if a stored text names it.

    void loadPreview(upload).then((preview) => {
      if (!preview) return;
      Object.assign(upload, { width: preview.width, height: preview.height });
      if (this.uploads.includes(upload)) this.change({});
    });
  }

  /** take removes the content from the draft, immediately and in all tabs. */
  take(): Content {
    const { typed, replyTo, uploads, checkpoint } = this;
    this.change({ typed: empty, replyTo: 0, uploads: [] });
    this.flush();
    return { typed, replyTo, uploads, checkpoint };
  }

  /** putBack adds a message that was not sent before the newer content. */
  putBack(c: Content) {
    const text = [c.typed.text, this.typed.text].filter(Boolean).join("\n");
    const keepsQuote = c.replyTo && c.checkpoint?.cluster === this.checkpoint?.cluster;
    this.change({
      typed: { text, chosen: [...c.typed.chosen, ...this.typed.chosen] },
      replyTo: keepsQuote ? c.replyTo : this.replyTo,
      uploads: [...c.uploads, ...this.uploads],
    });
    this.flush();
  }

  /**
   * followCluster moves the draft to the checkpoint of the mirror. After a
   * restore, it first removes the numbers of lost messages.
   */
  followCluster() {
    const { checkpoint: old } = this;
    const now = this.mirror.checkpoint;
    if (!now || this.#isChecking) return;

    if (hasMoved(old, now)) this.#strand(old!, now);
    else if (old && old.cluster !== now.cluster) void this.#forgetLost(old, now);
    else this.checkpoint = now;
  }

  /**
   * After a move, the key of the draft names another room. So its content becomes
   * a rejected message, which the user can copy; see showStranded.
   */
  #strand(old: Checkpoint, now: Checkpoint) {
    this.checkpoint = now;
    this.load(); // Another tab may have been faster.
    const message = this.#takeAll();
    if (message) this.mirror.send(this.key, message, undefined, old);
  }

  /** #takeAll empties the draft, and returns its texts and files, if it has any. */
  #takeAll() {
    const { typed, uploads: files, edit } = this;
    const text = [edit?.text, typed.text].filter(Boolean).join("\n");

    this.change({ edit: undefined });
    this.take();
    return text || files.length ? { text, files } : undefined;
  }

  /**
   * The text of a lost edit or thread remains as that of a new message. If the
   * whole room is lost, the content becomes a rejected message, as after a move.
   */
  async #forgetLost(old: Checkpoint, now: Checkpoint) {
    const { replyTo, edit } = this;
    const root = Number(this.key.split("/")[1] ?? 0);
    const isLost = async (key: string, seq = 0) => !!seq && !(await this.mirror.hasSurvived(old, key, BigInt(seq)));

    this.#isChecking = true;
    const checks = [isLost(this.key, replyTo), isLost(this.key, edit?.seq), isLost(this.roomId, root)];
    const [lostQuote, lostEdit, lostRoot] = await Promise.all(checks).catch(() => []); // the mirror has ended
    const rejection = await this.mirror.checkRoom(this.roomId);
    if (!this.isActive) return;

    this.load(); // Another tab may have been faster.
    const stranded = rejection && this.#takeAll();
    if (stranded) this.mirror.strand(this.roomId, stranded, rejection, old);

    if (lostQuote && this.replyTo === replyTo) this.change({ replyTo: 0 });
    if (lostEdit && this.edit && this.edit.seq === edit?.seq) {
      const { text, chosen } = this.edit;
      this.change({ edit: undefined });
      this.putBack({ typed: { text, chosen }, replyTo: 0, uploads: [] });
    }
    if (lostRoot && !rejection) draftOf(this.roomId).putBack({ ...this.take(), replyTo: 0 });

    this.#isChecking = false;
    this.checkpoint = now;
    this.change({}); // Otherwise each later page would repeat the calls.
  }

  /** load takes over the fields that another tab has changed. */
  load() {
    if (this.#wasLocked && !this.#store.isLocked) return this.#loadUnlocked();

    const old = this.#stored;
    const now = parse(this.#store.getItem(prefix + this.key));
    this.#stored = now;

    const differs = (field: keyof Stored) => JSON.stringify(old[field]) !== JSON.stringify(now[field]);
    if (differs("typed")) this.typed = now.typed;
    if (differs("replyTo")) this.replyTo = now.replyTo;
    if (differs("edit")) this.edit = now.edit;
    if (differs("checkpoint")) this.checkpoint = now.checkpoint;

    // A file keeps its object, which may be the only way to its content.
    const keep = (file: Upload) => Object.assign(this.uploads.find((u) => u.uri === file.uri) ?? {}, file);
    if (differs("files")) this.uploads = now.files.map(keep);

    this.followCluster(); // This step needs the whole draft.
  }

  /** A locked storage has hidden its draft, and has not kept the new one. Both remain. */
  #loadUnlocked() {
    const { typed, replyTo, uploads, checkpoint, edit } = this;
    this.#wasLocked = false;
    Object.assign(this, { typed: empty, replyTo: 0, uploads: [], edit: undefined });
    this.load();

    // A draft has only one edit, so the stored one becomes the text of a new message.
    const replaced = edit && this.edit;
    if (edit) this.change({ edit });
    if (replaced && replaced.text !== replaced.original) this.putBack({ typed: replaced, replyTo: 0, uploads: [] });
    if (typed.text || replyTo || uploads.length) this.putBack({ typed, replyTo, uploads, checkpoint });
    this.notify();
  }

  /** flush saves the changes now. */
  flush() {
    if (!this.#timer) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;

    this.load();
    const { typed, replyTo, edit, uploads: files, checkpoint } = this;
    const hasContent = typed.text || replyTo || edit || files.length;
    const stored: Stored = { time: Date.now(), typed, replyTo, edit, files, checkpoint };
    const json = hasContent ? JSON.stringify(stored) : null;

    const key = prefix + this.key;
    if (json && !this.#stored.time) removeOldest(this.#store, json.length);
    if (!json) this.#store.removeItem(key);
    else if (json.length <= maxCharacters) this.#store.setItem(key, json);

    // A storage that is full or forbidden reports no error.
    const saved = this.#store.getItem(key);
    this.#isSaved = saved === json;
    this.#stored = parse(saved);
    this.#files.removeUnusedSoon();
    session.notify(); // for the list of rooms
  }
}

/** parse returns an empty draft for a text that is not a draft. */
function parse(json: string | null): Stored {
  try {
    const stored: Stored = JSON.parse(json!);
    const isValid = (t: Typed) => typeof t.text === "string" && Array.isArray(t.chosen);
    return isValid(stored.typed) && isValid(stored.edit ?? empty) && Array.isArray(stored.files) ? stored : notStored;
  } catch {
    return notStored;
  }
}

/** removeOldest applies the limits, and leaves room for a new draft. */
function removeOldest(store: Texts, characters = 0) {
  const all = store
    .keys()
    .filter((key) => key.startsWith(prefix))
    .map((key) => ({ key, json: store.getItem(key) ?? "" }))
    .map(({ key, json }) => ({ key, size: json.length, time: parse(json).time }))
    .sort((a, b) => b.time - a.time);
  if (characters > maxCharacters) return; // The new draft is not stored.

  let count = characters ? 1 : 0;
  for (const { key, size, time } of all) {
    count++;
    characters += size;
    if (count > maxDrafts || characters > maxCharacters || Date.now() - time > maxAgeMs) store.removeItem(key);
  }
}

/** The drafts of the open session, by the keys of the mirror. */
const drafts = new Map<string, Draft>();

/** The mirror of the session to which the drafts belong. */
let watched: Mirror | undefined;

/** draftOf returns the draft for a key of the mirror. */
export function draftOf(key: string): Draft {
  watchSession();
  if (!drafts.has(key)) drafts.set(key, new Draft(key));
  return drafts.get(key)!;
}

/** findDraft is like draftOf, but creates no empty draft. */
export function findDraft(key: string): Draft | undefined {
  watchSession();
  return session.storage.getItem(prefix + key) ? draftOf(key) : drafts.get(key);
}

/** listUnsent returns the keys of the rooms and threads with a draft or an unsent message. */
export function listUnsent(): Set<string> {
  watchSession();
  const drafted = [...drafts.values()].filter((draft) => draft.hasContent).map((draft) => draft.key);
  return new Set([...drafted, ...session.mirror.outgoing.keys()]);
}

/** watchSession loads the drafts of a new session, and follows its cluster. */
export function watchSession() {
  if (watched === session.mirror) return;
  watched = session.mirror;
  drafts.clear();
  watchPage();
  watched.subscribe(followCluster);
  if (!session.storage.isLocked) return loadAll();

  const unsubscribe = watched.subscribe(() => {
    if (session.storage.isLocked) return;
    unsubscribe();
    if (session.state === "open") loadAll();
  });
}

function loadAll() {
  removeOldest(session.storage);
  for (const draft of drafts.values()) draft.load();
  addStored();
}

/** No element asks for the draft of a closed thread, or of a room that has another ID since a move. */
function addStored() {
  for (const key of session.storage.keys()) if (key.startsWith(prefix)) draftOf(key.slice(prefix.length));
}

/** watchPage is idempotent, because a listener is added only once. */
function watchPage() {
  session.beforeClose.add(closeAll);
  addEventListener("storage", synchronize);
  // A page that the browser has frozen has missed the events of the storage.
  document.addEventListener("visibilitychange", synchronize);
  addEventListener("beforeunload", warn);
  addEventListener("pagehide", synchronize);
}

function followCluster() {
  for (const draft of drafts.values()) draft.followCluster();
}

function synchronize() {
  for (const draft of drafts.values()) {
    draft.flush();
    draft.load();
    draft.notify();
  }
  if (session.state === "open" && watched === session.mirror) addStored();
  session.notify();
}

function warn(e: Event) {
  synchronize();
  if ([...drafts.values()].some((d) => d.isAtRisk)) e.preventDefault();
}

function closeAll() {
  synchronize();
  drafts.clear();
}
