/**
 * Visibility says whether the user can see the program. A page knows that from
 * its document, and an app sets Client.background.
 */
export class Visibility {
  #background = false;
  #listeners = new Set<() => void>();

  get isHidden(): boolean {
    return this.#background || !!globalThis.document?.hidden;
  }

  get background(): boolean {
    return this.#background;
  }

  set background(value: boolean) {
    this.#background = value;
    for (const listener of this.#listeners) listener();
  }

  /** whileVisible waits for a promise, but only until the program is hidden. */
  async whileVisible(promise: Promise<unknown>) {
    let unsubscribe = () => {};
    const hidden = new Promise<void>((resolve) => {
      unsubscribe = this.subscribe(() => this.isHidden && resolve());
    });
    await Promise.race([promise, hidden]).finally(unsubscribe);
  }

  /**
   * subscribe calls the listener whenever isHidden may have changed. Its result
   * is a function that removes the listener.
   */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    globalThis.document?.addEventListener?.("visibilitychange", listener);
    return () => {
      this.#listeners.delete(listener);
      globalThis.document?.removeEventListener?.("visibilitychange", listener);
    };
  }
}
