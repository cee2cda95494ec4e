import { AccountKind, isStoredFile, PresenceState, timestampDate } from "/chat/client.js";
import { avatar, dayAndTime, h, setText } from "./dom.js";
import { createImage } from "./files.js";

const maxWatched = 500; // the limit of Mirror.watchPresence
const states = { [PresenceState.ONLINE]: "online", [PresenceState.AWAY]: "away", [PresenceState.OFFLINE]: "offline" };

// Users choose the address of their picture. A foreign server would learn who
// reads the chat, and another path of this server would receive requests with
// the cookies of each reader. So the page loads pictures only from the cluster,
// and from this path.
const picturePath = /^avatars\/[\w-]+\.\w+$/;

/** kindLabels has the labels beside the names of guests and bots. */
export const kindLabels = { [AccountKind.GUEST]: "guest", [AccountKind.BOT]: "bot" };

/** isGuest reports whether the user of the page is a guest. */
export const isGuest = (mirror) => mirror.profile(mirror.user)?.kind === AccountKind.GUEST;

/**
 * hasID reports whether the name of a user is an ID from the host program,
 * which the page never shows. Until the profile of the user is loaded, the
 * account of the page's own user decides.
 */
export const hasID = (mirror, user) =>
  !!user && ((mirror.profile(user) ?? mirror.profile(mirror.user))?.nameIsId ?? mirror.state === "loading");

/**
 * shortName returns the name of a user for a sentence: the unique name, or the
 * display name in place of an ID.
 */
export function shortName(mirror, user) {
  if (!hasID(mirror, user)) return user || "deleted account";
  return displayName(mirror.profile(user)) || (mirror.profile(user) ? "Unnamed user" : "…");
}

/** senderName is shortName for the sender of a message, which may have none. */
export const senderName = (mirror, m) => (m.system ? "system" : shortName(mirror, m.sender));

const profileTimeoutMs = 3000;

/**
 * loadNames waits for the profiles that shortName and nameText need. It is for
 * texts that the page does not draw again after each change of the mirror.
 */
export function loadNames(mirror, users) {
  const isLoaded = () => users.filter((user) => user && !mirror.profile(user)).length === 0;
  if (isLoaded()) return Promise.resolve();
  return new Promise((resolve) => {
    const finish = () => (unsubscribe(), resolve());
    const unsubscribe = mirror.subscribe(() => isLoaded() && finish());
    setTimeout(finish, profileTimeoutMs);
  });
}

/**
 * nameElement returns an element with the result of the function text, which it
 * calls again when the names of the users are loaded.
 */
export function nameElement(tag, props, mirror, users, text) {
  const e = h(tag, props, text());
  loadNames(mirror, users).then(() => setText(e, text()));
  return e;
}

/**
 * drawName shows the name of a user. Anybody can choose any display name, so
 * the unique name follows it, unless that is an ID.
 */
export function drawName(e, mirror, user) {
  const chosen = hasID(mirror, user) ? "" : displayName(mirror.profile(user));
  const unique = chosen ? ` @${user}` : shortName(mirror, user);
  const kind = kindLabels[mirror.profile(user)?.kind];
  const label = kind ? ` ${kind}` : "";
  if (e.childElementCount && e.textContent === chosen + unique + label) return;
  e.replaceChildren(h("span", { className: `person${label}` }, chosen && h("bdi", {}, chosen), h("bdi", {}, unique)));
  if (label) e.firstChild.append(h("span", { className: "tag" }, label));
}

/** nameText returns the name that drawName shows, as plain text. */
export const nameText = (mirror, user) =>
  hasID(mirror, user) ? `\u2068${shortName(mirror, user)}\u2069` : bothNames(user, mirror.profile(user));

/**
 * bothNames returns the display name and the unique name of a user. It shortens
 * the display name, so that the unique name remains visible.
 */
export function bothNames(user, account) {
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
  const src = picturePath.test(uri) || isStoredFile(uri) ? uri : "";
  const state = presenceState(mirror, user);
  if (e.dataset.presence !== state) e.dataset.presence = state;
  const label = displayName(mirror.profile(user)) || (user && shortName(mirror, user));
  if (e.dataset.sign === `${user} ${src} ${label}`) return;
  e.dataset.sign = `${user} ${src} ${label}`;
  e.replaceChildren();
  avatar(e, user, label);
  if (isStoredFile(src)) e.append(createImage(src, { alt: "" }, (img) => img.remove()));
  else if (src) e.append(h("img", { src, alt: "", onerror: ({ target }) => target.remove() }));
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
  const names = users.slice(0, 3).map((user) => nameText(mirror, user));
  return list.format(users.length > 3 ? [...names.slice(0, 2), `${users.length - 2} others`] : names);
}

export const typingText = (mirror, users) =>
  users.length ? `${listNames(mirror, users)} ${users.length > 1 ? "are" : "is"} typing…` : "";
