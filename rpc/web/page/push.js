// This module turns on the notifications that appear while the page is closed.
// rpc/webpush sends them, and push-worker.js shows them.
import { session, t } from "./ui.js";

// A browser has one push subscription for all tabs. So localStorage holds the
// user of that subscription and the key of the server, and what ui.js needs to
// end the subscription at a logout, or when another user opens the chat.
const storageKey = "chat push";
const stored = () => JSON.parse(localStorage.getItem(storageKey) ?? "{}");
const isOn = () => Notification.permission === "granted" && stored().user === session.user;

// The content security policy accepts only trusted addresses of scripts.
const createScriptURL = () => "push-worker.js";
const policy = globalThis.trustedTypes?.createPolicy("push", { createScriptURL }) ?? { createScriptURL };
const workerURL = policy.createScriptURL("");

let serverKey;

/** start continues the notifications, if the user has turned them on before. */
export function start(key) {
  serverKey = key;
  navigator.serviceWorker.onmessage = ({ data: { roomId } }) => {
    if (session.state === "open" && roomId) location.hash = roomId;
  };

  // The push token belongs to a session of the cluster. A login and a new
  // password begin another session, which needs the push token again.
  let token;
  function follow() {
    if (session.state !== "open" || token === session.client.token) return;
    token = session.client.token;
    if (!isOn()) return;
    navigator.clearAppBadge?.().catch(() => {});
    subscribe().catch((err) => console.warn("cannot continue the notifications:", err));
  }
  session.subscribe(follow);
  follow();
}

/** menuItem returns the item for the menu of the user. */
export const menuItem = () => (isOn() ? { label: t("pushOff"), run: turnOff } : { label: t("pushOn"), run: turnOn });

async function turnOn() {
  if ((await Notification.requestPermission()) !== "granted") throw new Error(t("pushBlocked"));
  await subscribe();
}

/**
 * turnOff turns the notifications off. Earlier sessions of this browser can
 * have the same push token, so clearing the token of this session is not
 * enough. turnOff also ends the subscription in the browser.
 */
export async function turnOff() {
  if (!isOn()) return;
  const oldPushToken = stored().token;
  localStorage.removeItem(storageKey);
  await Promise.allSettled([unsubscribe(), session.client.accounts.updateSession({ pushToken: "", oldPushToken })]);
}

async function subscribe() {
  const { client, user } = session;
  if (stored().user !== user || stored().key !== serverKey) await unsubscribe();

  await navigator.serviceWorker.register(workerURL);
  const { pushManager, scope } = await navigator.serviceWorker.ready;
  const subscription = await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: serverKey });

  const token = JSON.stringify(subscription);
  await client.accounts.updateSession({ pushToken: token, oldPushToken: stored().token });
  localStorage.setItem(storageKey, JSON.stringify({ user, key: serverKey, token, scope }));
}

async function unsubscribe() {
  const registration = await navigator.serviceWorker.getRegistration();
  // The registration may be missing, or belong to the application.
  if (registration?.scope !== new URL(".", location).href) return;

  const subscription = await registration.pushManager.getSubscription();
  await subscription?.unsubscribe();
}
