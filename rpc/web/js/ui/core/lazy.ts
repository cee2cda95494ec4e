// A page outlives the node that has served it, and the loss of its network. So
// it fetches the small modules before the user needs them, and retries an
// import that has failed.

/** The milliseconds for which a message waits for an optional module. */
const patience = 3000;

/** The number of failed retries for each URL. */
const failures: Record<string, number> = {};

/**
 * retry takes each import() but that of the views. Older browsers remember a failed
 * import until a reload, so retry asks for the URL in the error with another
 * fragment. That cannot cure a failed dependency, so lazy modules must share no
 * code but that of the first load and of the views.
 */
export const retry = <M>(module: Promise<M>): Promise<M> =>
  module.catch((err) => {
    const url = /imported module: (\S+)$/.exec(err?.message)?.[1];
    if (!url) throw err;
    const n = failures[url] ?? 0;
    return import(/* @vite-ignore */ /* webpackIgnore: true */ `${url}#${n}`).catch((err) => {
      failures[url] = n + 1;
      throw err;
    });
  });

/** mayPrefetch is false if an import would fail, and could spoil a later one. */
export const mayPrefetch = (): boolean => navigator.onLine;

/** optional returns undefined in place of a module that fails or is late. */
export const optional = <M>(module: Promise<M>) =>
  new Promise<M | undefined>((resolve) => {
    module.then(resolve, () => resolve(undefined));
    setTimeout(resolve, patience);
  });
