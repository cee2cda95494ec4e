// This file decides what happens to a user's drafts, unsent messages and waiting
// changes when a session begins and ends. Encrypted data waits for the next login.
// Plain data is from a cluster without storage keys, and stays as briefly as it can.
import { forgetFiles, LocalFiles, removePlainFiles } from "./localfiles.ts";
import { plainTexts, removeAbandonedTexts, removeOldPlainTexts, removeTexts, takePlainTexts } from "./texts.ts";
import { UserStore } from "./userstore.ts";

/** The plain texts of a login that has ended without a logout. */
let rescued: { user: string; texts: [string, string][] } | undefined;

/** The key of the last session. A move ends a session, and can change the key. */
let last: { user: string; key?: Uint8Array } | undefined;

/** UserData is what a session keeps on this device. */
export class UserData {
  readonly storage: UserStore;
  readonly files: LocalFiles;
  #user: string;
  #signal: AbortSignal;

  constructor(user: string, signal: AbortSignal) {
    const texts = plainTexts(user);
    for (const [name, text] of rescued?.user === user ? rescued.texts : []) {
      texts.setItem(name, texts.getItem(name) ?? text);
    }
    rescued = undefined;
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

/**
 * rescuePlainData is for a session of the cluster that has ended. The nodes do not
 * say whether it has expired, or whether its user has ended it because the device
 * is lost. So plain data leaves the storage in both cases, but this tab keeps it
 * in memory for the next login of the same user.
 */
export function rescuePlainData(user: string) {
  rescued = { user, texts: takePlainTexts(user) };
  removePlainFiles(user);
}

/** removePlainData is for a user whose place another user or no user has taken. */
export function removePlainData(user: string) {
  takePlainTexts(user);
  removePlainFiles(user);
  rescued = undefined;
  forgetKey();
}

/** removeAllData is for a logout. With "", it applies to all users. */
export function removeAllData(user: string) {
  forgetFiles(user);
  removeTexts(user);
  rescued = undefined;
  forgetKey();
}
