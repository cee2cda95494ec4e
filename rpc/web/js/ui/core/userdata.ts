// This file decides what happens to a user's drafts, unsent messages and waiting
// changes when a session begins and ends. Encrypted data waits for the next login.
// Plain data is from earlier releases, and is encrypted at that login.
import { forgetFiles, LocalFiles, removePlainFiles } from "./localfiles.ts";
import { removeAbandonedTexts, removeOldPlainTexts, removePlainTexts, removeTexts } from "./texts.ts";
import { UserStore } from "./userstore.ts";

/** The key of the last session. A move ends a session, and can change the key. */
let last: { user: string; key?: Uint8Array } | undefined;

/** UserData is what a session keeps on this device. */
export class UserData {
  readonly storage: UserStore;
  readonly files: LocalFiles;
  #user: string;
  #signal: AbortSignal;

  constructor(user: string, signal: AbortSignal) {
    if (last?.user !== user) last = undefined;

    this.#user = user;
    this.#signal = signal;
    this.storage = new UserStore(user, signal);
    this.files = new LocalFiles(user, this.storage, signal);
  }

  /** unlock is MirrorOptions.onStorageKey. */
  readonly unlock = (received = this.storage.key) => {
    const key = received?.length ? received : undefined;
    const isKnown = !this.storage.isLocked && String(key) === String(this.storage.key);
    if (isKnown || this.#signal.aborted) return;

    this.storage.unlock(key, last?.key);
    last = { user: this.#user, key };
    this.files.unlock();
  };

  /** removeOthers removes the old texts and the plain files that earlier users have left. */
  removeOthers() {
    removeAbandonedTexts(this.storage.key, this.storage.isLocked ? this.#user : undefined);
    removeOldPlainTexts(this.#user);
    void this.files.removeOthers();
  }
}

/** forgetKey is for the end of a login, after which the name may have a new account. */
export function forgetKey() {
  last = undefined;
}

/** removePlainData is for a user whose place another user or no user has taken. */
export function removePlainData(user: string) {
  removePlainTexts(user);
  removePlainFiles(user);
  forgetKey();
}

/** removeAllData is for a logout. With "", it applies to all users. */
export function removeAllData(user: string) {
  forgetFiles(user);
  removeTexts(user);
  forgetKey();
}
