import type { Client } from "chat-client";

/** The key under which localStorage has the push subscription of this browser. */
const pushKey = "chat push";

/**
 * Stored describes the one subscription that all tabs share: its user, the key
 * of the server, its push token, and the scope of its service worker.
 */
type Stored = { user?: string; key?: string; token?: string; scope?: string };

/** isPushOn reports whether this browser receives Web Push for a user. */
export const isPushOn = (user: string) => readPush().user === user;

/**
 * removePushTokens stops the notifications of this browser. A logout often
 * happens on another page than the subscription, so the token of the client is
 * not enough. Earlier sessions can have the same token, so it also ends the
 * subscription in the browser. It never fails.
 */
export async function removePushTokens(getClient: () => Client, clientToken = "") {
  const stored = readPush();
  if (stored.token) localStorage.removeItem(pushKey);

  const remove = async (oldPushToken?: string) =>
    oldPushToken && getClient().accounts.updateSession({ pushToken: "", oldPushToken });
  const tokens = [...new Set([stored.token, clientToken])];
  await Promise.allSettled([...tokens.map(remove), unsubscribe(stored)]);
}

/**
 * endPushOfOthers stops the notifications of the previous user of this browser,
 * whose login may have ended without a logout. It never fails.
 */
export async function endPushOfOthers(user: string) {
  const stored = readPush();
  if (!stored.user || stored.user === user) return;

  try {
    await unsubscribe(stored);
    if (readPush().user === stored.user) localStorage.removeItem(pushKey);
  } catch {
    // The next session tries again.
  }
}

/**
 * unsubscribe ends a subscription, and closes its notifications. It needs no
 * login: the push service then rejects the token, and the node removes it.
 */
export async function unsubscribe({ scope }: Stored) {
  const worker = await findWorker(scope);
  if (!worker) return;

  try {
    const subscription = await worker.pushManager.getSubscription();
    await subscription?.unsubscribe();
  } finally {
    await closeNotifications(worker);
  }
}

/**
 * closePushNotifications removes a user's notifications from the screen after
 * their session has ended, and with it their push token. It never fails.
 */
export async function closePushNotifications(user: string) {
  if (!isPushOn(user)) return;
  await findWorker(readPush().scope)
    .then((worker) => worker && closeNotifications(worker))
    .catch(() => {});
}

async function findWorker(scope?: string) {
  const worker = scope ? await navigator.serviceWorker.getRegistration(scope) : undefined;
  return worker?.scope === scope ? worker : undefined;
}

async function closeNotifications(worker: ServiceWorkerRegistration) {
  for (const notification of await worker.getNotifications()) notification.close();
}

export function readPush(): Stored {
  try {
    return JSON.parse(localStorage.getItem(pushKey)!) ?? {};
  } catch {
    return {}; // The browser has no storage, and so no subscription of ours.
  }
}

export const writePush = (stored: Stored) => localStorage.setItem(pushKey, JSON.stringify(stored));
