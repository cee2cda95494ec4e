import { Client, type Options } from "chat-client";

/**
 * The key under which page/push.js stores the push subscription of this
 * browser, with its token and the scope of its service worker.
 */
const pushKey = "chat push";

type Stored = { user?: string; token?: string; scope?: string };

/**
 * removePushTokens stops the notifications of this browser at a logout. The
 * logout often happens on another page than the subscription, so the token of
 * the client is not enough. It never fails.
 */
export async function removePushTokens(options: Options, clientToken = "") {
  const stored = readStored();
  if (stored.token) localStorage.removeItem(pushKey);

  const remove = async (oldPushToken?: string) =>
    oldPushToken && new Client(options).accounts.updateSession({ pushToken: "", oldPushToken });
  const tokens = [...new Set([stored.token, clientToken])];
  await Promise.allSettled([...tokens.map(remove), unsubscribe(stored)]);
}

/**
 * endPushOfOthers stops the notifications of the previous user of this browser,
 * whose login may have ended without a logout. It never fails.
 */
export async function endPushOfOthers(user: string) {
  const stored = readStored();
  if (!stored.user || stored.user === user) return;

  try {
    await unsubscribe(stored);
    if (readStored().user === stored.user) localStorage.removeItem(pushKey);
  } catch {
    // The next session tries again.
  }
}

/**
 * unsubscribe ends a subscription, and closes its notifications. It needs no
 * login: the push service then rejects the token, and the node removes it.
 */
async function unsubscribe({ scope }: Stored) {
  const worker = scope ? await navigator.serviceWorker.getRegistration(scope) : undefined;
  if (!worker || worker.scope !== scope) return;

  const subscription = await worker.pushManager.getSubscription();
  await subscription?.unsubscribe();
  for (const notification of await worker.getNotifications()) notification.close();
}

function readStored(): Stored {
  try {
    return JSON.parse(localStorage.getItem(pushKey)!) ?? {};
  } catch {
    return {}; // The browser has no storage, and so no subscription of ours.
  }
}
