import { retryable, type Client } from "chat-client";

type Response = Awaited<ReturnType<Client["cluster"]["getSettings"]>>;

/** ClusterSettings has the last response of GetSettings. */
export class ClusterSettings {
  response?: Response;
  #onLoad: () => void;

  constructor(onLoad: () => void) {
    this.#onLoad = onLoad;
  }

  /**
   * load never fails. Until the first response, it keeps trying in the background.
   * isCurrent reports whether the cluster of the client is still the page's.
   */
  async load(getClient: () => Client, isCurrent: () => boolean) {
    const retry = (err: unknown) => {
      if (!retryable(err) || this.response) return;
      setTimeout(() => {
        if (isCurrent()) void this.load(getClient, isCurrent);
      }, 1000);
    };

    const response = await getClient().cluster.getSettings({}).catch(retry);
    if (!response || !isCurrent()) return;
    this.response = response;
    this.#onLoad();
  }
}
