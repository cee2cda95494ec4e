// This module turns on the notifications that appear while the page is closed.
// examples/webpush sends them, and push-worker.js shows them.
import { ask } from "./dialog.js";

// A browser has one push subscription for all tabs. So localStorage holds the
// user of that subscription, and the key of the server.
const storageKey = "chat push";
const stored = () => JSON.parse(localStorage.getItem(storageKey) ?? "{}");
const isOn = ({ me }) => serverKey && stored().user === me && Notification.permission === "granted";

/** serverKey is undefined if the server or the browser has no Web Push. */
let serverKey;

/**
 * startPush continues the notifications in this session, if the user has turned
 * them on before.
 */
export function startPush(app, key) {
  if (!key || !navigator.serviceWorker || !globalThis.PushManager) return;
  serverKey = key;
  navigator.serviceWorker.onmessage = ({ data }) => app.mirror.get(data.roomId) && app.open(data.roomId);
  if (isOn(app)) navigator.clearAppBadge?.().catch(() => {});
  continuePush(app);
}

/** continuePush gives the push token to a new session. */
export function continuePush(app) {
  if (isOn(app)) subscribe(app).catch((err) => console.warn("cannot continue the notifications:", err));
}

/**
 * pushItem returns the item for the menu of the user, or nothing without Web
 * Push.
 */
export function pushItem(app) {
  if (isOn(app)) return { label: "Turn off notifications", run: () => stopPush(app) };
  const text = "This browser shows new messages while the chat is closed, until you log out.";
  const run = () => ask({ title: "Turn on notifications", text, action: "Turn on" }, () => turnOn(app));
  return serverKey && { label: "Turn on notifications…", run };
}

/**
 * stopPush turns the notifications off. The sessions of closed tabs have the
 * same push token, so clearing the token of this session is not enough.
 * stopPush also ends the subscription in the browser.
 */
export async function stopPush(app) {
  if (!isOn(app)) return;
  localStorage.removeItem(storageKey);
  await Promise.allSettled([unsubscribe(), app.chat.accounts.updateSession({ pushToken: "" })]);
}

async function turnOn(app) {
  if ((await Notification.requestPermission()) !== "granted")
    throw new Error("The browser blocks notifications. Allow them in its settings for this site.");
  await subscribe(app);
}

async function subscribe({ chat, me }) {
  if (stored().user !== me || stored().key !== serverKey) await unsubscribe();
  await navigator.serviceWorker.register("push-worker.js");
  const { pushManager } = await navigator.serviceWorker.ready;
  const subscription = await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: serverKey });
  await chat.accounts.updateSession({ pushToken: JSON.stringify(subscription) });
  localStorage.setItem(storageKey, JSON.stringify({ user: me, key: serverKey }));
}

async function unsubscribe() {
  const registration = await navigator.serviceWorker.getRegistration();
  // The registration may be missing, or belong to the host program.
  if (registration?.scope !== new URL(".", location).href) return;
  await (await registration.pushManager.getSubscription())?.unsubscribe();
}
