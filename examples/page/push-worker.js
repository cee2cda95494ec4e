// This is the service worker that push.js registers. It shows notifications,
// and handles no requests of the page.

addEventListener("push", (e) => {
  const { title, body, tag, roomId, badge } = e.data.json();
  navigator.setAppBadge?.(badge).catch(() => {});
  e.waitUntil(registration.showNotification(title, { body, tag, renotify: true, data: { roomId } }));
});

addEventListener("notificationclick", (e) => {
  e.notification.close();
  e.waitUntil(openRoom(e.notification.data.roomId));
});

async function openRoom(roomId) {
  const tabs = await clients.matchAll({ includeUncontrolled: true });
  const tab = tabs.find(({ url }) => url.split(/[?#]/)[0] === registration.scope);
  if (!tab) return clients.openWindow(`./#${roomId}`);
  tab.postMessage({ roomId });
  return tab.focus();
}
