import { AccountKind, PresenceState, timestampDate } from "/chat/client.js";
import { avatar, dayAndTime, h } from "./dom.js";

const maxWatched = 500; // the limit of Mirror.watchPresence
const states = { [PresenceState.ONLINE]: "online", [PresenceState.AWAY]: "away", [PresenceState.OFFLINE]: "offline" };

// Users choose the address of their picture. A foreign server would learn who
// reads the chat, and another path of this server would receive requests with
// the cookies of each reader. So the page loads pictures only from this path.
const picturePath = /^avatars\/[\w-]+\.\w+$/;

/** kindLabels has the labels beside the names of guests and bots. */
export const kindLabels = { [AccountKind.GUEST]: "guest", [AccountKind.BOT]: "bot" };

/** isGuest reports whether the user of the page is a guest. */
export const isGuest = (mirror) => mirror.profile(mirror.user)?.kind === AccountKind.GUEST;

/**
 * drawName shows the name of a user. Anybody can choose any display name, so
 * the unique name always follows it.
 */
export function drawName(e, mirror, user) {
  const chosen = displayName(mirror.profile(user));
  const unique = chosen ? ` @${user}` : user || "deleted account";
  const kind = kindLabels[mirror.profile(user)?.kind];
  const label = kind ? ` ${kind}` : "";
  if (e.childElementCount && e.textContent === chosen + unique + label) return;
  e.replaceChildren(h("span", { className: `person${label}` }, chosen && h("bdi", {}, chosen), h("bdi", {}, unique)));
  if (label) e.firstChild.append(h("span", { className: "tag" }, label));
}

/**
 * nameText returns the name that drawName shows, as plain text. It shortens the
 * display name, so that the unique name remains visible.
 */
export function nameText(user, account) {
  const letters = [...displayName(account)];
  if (!letters.length) return user;
  // The two control characters isolate the name's direction, as <bdi> does.
  return `\u2068${letters.slice(0, 24).join("")}${letters.length > 24 ? "…" : ""}\u2069 @${user}`;
}

export const displayName = (account) => cleanName(account?.displayName ?? "");

/**
 * cleanName removes the characters with which a display name could imitate the
 * unique name, reverse the unique name, or push it out of view.
 */
const cleanName = (name) =>
  name.replace(/[@＠﹫\s\p{Cc}\p{Bidi_Control}\u115f\u1160\u2800\u3164\uffa0]+/gu, " ").trim();

/**
 * drawAvatar shows the picture or the letter of a user, and a dot for the
 * presence.
 */
export function drawAvatar(e, mirror, user) {
  const uri = mirror.profile(user)?.avatarUri ?? "";
  const src = picturePath.test(uri) ? uri : "";
  const state = presenceState(mirror, user);
  if (e.dataset.presence !== state) e.dataset.presence = state;
  const label = displayName(mirror.profile(user)) || user;
  if (e.dataset.sign === `${user} ${src} ${label}`) return;
  e.dataset.sign = `${user} ${src} ${label}`;
  e.replaceChildren();
  avatar(e, user, label);
  if (src) e.append(h("img", { src, alt: "", onerror: ({ target }) => target.remove() }));
}

/**
 * presenceState returns "online", "away" or "offline", or "" if the presence is
 * unknown or hidden.
 */
export const presenceState = (mirror, user) => states[mirror.presence(user)?.state] ?? "";

export function presenceText(mirror, user) {
  const state = presenceState(mirror, user);
  const time = state === "offline" && mirror.presence(user).lastActivityTime;
  return time ? `last seen ${dayAndTime.format(timestampDate(time))}` : state;
}

let watched = new Set();

/**
 * watchPeople asks for the presence of the users on the page. Each change of
 * the watched users needs a new stream, so users who are gone from the page
 * stay in the set.
 */
export function watchPeople({ mirror, main }) {
  const shown = [
    main.room?.peer,
    ...(main.mirrored?.readMarkers.keys() ?? []),
    ...mirror.rooms.map((r) => r.room.peer),
  ];
  const users = shown.filter(Boolean).slice(0, maxWatched);
  if (users.every((user) => watched.has(user))) return;
  watched = new Set([...new Set([...users, ...watched])].slice(0, maxWatched));
  mirror.watchPresence(watched);
}

const list = new Intl.ListFormat("en-GB");

/** listNames returns a text such as "alice, bob and 3 others". */
export function listNames(mirror, users) {
  const names = users.slice(0, 3).map((user) => nameText(user, mirror.profile(user)));
  return list.format(users.length > 3 ? [...names.slice(0, 2), `${users.length - 2} others`] : names);
}

export const typingText = (mirror, users) =>
  users.length ? `${listNames(mirror, users)} ${users.length > 1 ? "are" : "is"} typing…` : "";
