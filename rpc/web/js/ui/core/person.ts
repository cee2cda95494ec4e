import {
  AccountKind,
  isStoredFile,
  PresenceState,
  timestampDate,
  type Account,
  type Message,
  type MirroredRoom,
} from "chat-client";
import { html, nothing } from "lit";
import { keyed } from "lit/directives/keyed.js";
import { storedSource, style } from "./directives.ts";
import { formatAgo, formatList, t } from "./locale.ts";
import { session } from "./session.ts";

const maxWatched = 500; // the limit of Mirror.watchPresence
const profileTimeoutMs = 3000;

/** profile returns the profile of a user, which may lack the picture. */
export const profile = (user: string) => session.mirror.profile(user, { picture: false });

/** isGuest reports whether the user of the page is a guest. */
export const isGuest = () => profile(session.user)?.kind === AccountKind.GUEST;

/**
 * isHostGuest reports whether a user is a guest of the application, with whom
 * other users cannot start a conversation.
 */
export const isHostGuest = (user: string) => profile(user)?.kind === AccountKind.GUEST && hasID(user);

/**
 * hasID reports whether the name of a user is an ID from the application, which
 * the elements never show. Until the profile of the user is loaded, the account
 * of the page's own user decides. Without either, any name may be an ID.
 */
export const hasID = (user: string) => !!user && ((profile(user) ?? profile(session.user))?.nameIsId ?? true);

/**
 * displayName returns the display name of an account without the characters
 * with which it could imitate or reverse the unique name, or push it out of
 * view.
 */
export const displayName = (account?: Pick<Account, "displayName">) =>
  (account?.displayName ?? "").replace(/[@＠﹫\s\p{Cc}\p{Bidi_Control}\u115f\u1160\u2800\u3164\uffa0]+/gu, " ").trim();

/** isolate keeps the direction of a text to itself, as the element bdi does. */
export const isolate = (text: string) => `\u2068${text}\u2069`;

/** isolateText is isolate for a user's text, whose control characters could end the isolation. */
export const isolateText = (text: string) => isolate(text.replace(/\p{Bidi_Control}/gu, ""));

/**
 * shortName returns the unique name of a user, or the display name in place of
 * an ID.
 */
export function shortName(user: string): string {
  if (!hasID(user)) return user || t("deletedAccount");
  return displayName(profile(user)) || (profile(user) ? t("unnamedUser") : "…");
}

/** senderName is nameText for the sender of a message, which may have none. */
export const senderName = (m: Message) => (m.system ? t("system") : nameText(m.sender));

/**
 * renderName shows the name of a user. Anybody can choose any display name, so
 * the unique name follows it, unless that is an ID. With isShort, the unique
 * name is left out as in nameText. A caller that has the account
 * passes it, so that the name need not wait for its profile.
 */
export function renderName(user: string, { isShort = false, account = profile(user) } = {}) {
  const chosen = hasID(user) ? "" : displayName(account);
  const kind = account?.kind;
  const repeats = isShort ? beginsWithName(chosen, user) : kind === AccountKind.BOT && chosen.toLowerCase() === user;
  const unique = chosen && !repeats ? html` <bdi class="unique">@${user}</bdi>` : nothing;

  let tag = "";
  if (kind === AccountKind.GUEST) tag = t("guest");
  if (kind === AccountKind.BOT) tag = t("bot");

  return html`<span class="person" part="name"><bdi>${displayName(account) || shortName(user)}</bdi>${unique}${
    tag ? html` <span class="tag">${tag}</span>` : nothing
  }</span>`;
}

/**
 * nameText returns what renderName shows, as plain text for a sentence. It
 * shortens the display name, so that the unique name remains visible. If the
 * first word of the display name is the unique name, that is not repeated.
 */
export function nameText(user: string): string {
  const chosen = chosenName(user);
  if (!chosen) return isolate(shortName(user));

  return isolate(chosen) + (beginsWithName(chosen, user) ? "" : ` ${isolate(`@${user}`)}`);
}

/** previewName is nameText without the unique name, for a narrow line. */
export const previewName = (user: string) => isolate(chosenName(user) || shortName(user));

/** chosenName returns the shortened display name of a user without an ID. */
function chosenName(user: string): string {
  const letters = hasID(user) ? [] : [...displayName(profile(user))];
  return letters.slice(0, 24).join("") + (letters.length > 24 ? "…" : "");
}

const beginsWithName = (chosen: string, user: string) => chosen.split(" ")[0].toLowerCase() === user;

/** listNames returns a text such as "alice, bob, and 3 others". */
export function listNames(users: readonly string[], nameOf = nameText): string {
  const names = users.slice(0, 3).map(nameOf);
  return formatList(users.length > 3 ? [...names.slice(0, 2), t("others", { count: users.length - 2 })] : names);
}

/**
 * loadNames waits for the profiles that the names of users need. It is for
 * texts that are not drawn again after each change of the session.
 */
export function loadNames(users: readonly string[]): Promise<void> {
  const isLoaded = () => users.filter((user) => user && !profile(user)).length === 0;
  if (isLoaded()) return Promise.resolve();

  return new Promise((resolve) => {
    const finish = () => {
      unsubscribe();
      resolve();
    };
    const unsubscribe = session.mirror.subscribe(() => {
      if (isLoaded()) finish();
    });
    setTimeout(finish, profileTimeoutMs);
  });
}

/**
 * renderAvatar shows the picture or the first letter of a user, and a dot for
 * the presence. The CSS variable --size sets its size.
 */
export function renderAvatar(user: string) {
  const account = session.mirror.profile(user);
  const label = displayName(account) || (user ? shortName(user) : "–");
  return renderFace(user, label, account, presenceState(user));
}

/** Picture has the avatar of an account or a room. */
type Picture = Partial<Pick<Account, "avatarUri" | "avatarFromHost">>;

/**
 * renderFace shows the picture of a user or a room, or else the first letter of
 * its label in the color of its ID.
 */
export function renderFace(id: string, label: string, picture: Picture = {}, presence = "") {
  let hash = 7;
  for (const c of id) hash = (hash * 31 + c.codePointAt(0)!) % 9973;
  const hue = (hash * 137.5) % 360; // neighboring numbers get distant colors
  const initial = /\P{Bidi_Control}/u.exec(label)?.[0].toUpperCase();
  return html`<span class="avatar" part="avatar" aria-hidden="true" data-presence=${presence}
    ${style({ "--hue": hue })}>${initial}${keyed(picture.avatarUri, renderPicture(picture))}</span>`;
}

/**
 * renderPicture loads only files of the cluster, and what the application has
 * supplied. With an address that a user has chosen, a foreign server would learn
 * who reads the chat, or this server would get a request with their cookies.
 */
function renderPicture({ avatarUri = "", avatarFromHost }: Picture) {
  if (isStoredFile(avatarUri))
    return html`<img alt="" ${storedSource(avatarUri)} @load=${showIfLoaded} @error=${showIfLoaded} />`;
  if (!avatarUri || !avatarFromHost) return nothing;
  return html`<img alt="" referrerpolicy="strict-origin" src=${avatarUri} @error=${showIfLoaded} />`;
}

/** Browsers would draw their icon for a broken picture over the letter. */
function showIfLoaded(e: Event) {
  (e.target as HTMLElement).hidden = e.type !== "load";
}

/**
 * presenceState returns "" if the presence of a user is unknown or hidden. A bot
 * is never offline, because it answers without a connection.
 */
export function presenceState(user: string): "online" | "away" | "offline" | "" {
  const state = session.mirror.presence(user)?.state;
  if (state === PresenceState.ONLINE) return "online";
  if (profile(user)?.kind === AccountKind.BOT) return "";
  if (state === PresenceState.AWAY) return "away";
  return state === PresenceState.OFFLINE ? "offline" : "";
}

export function presenceText(user: string): string {
  const state = presenceState(user);
  const time = state === "offline" && session.mirror.presence(user)!.lastActivityTime;
  if (!time) return state && t(state);

  const seconds = (session.client.time - timestampDate(time).getTime()) / 1000;
  return t("lastSeen", { time: formatAgo(seconds) });
}

const watched = new WeakMap<object, Set<string>>(); // by mirror

/**
 * watchPeople asks for the presence of users who are shown. Each change of the
 * watched users needs a new stream, so users who are no longer shown stay
 * watched until newer ones displace them.
 */
export function watchPeople(shown: readonly string[]) {
  const old = watched.get(session.mirror) ?? new Set();
  const users = shown.filter(Boolean).slice(0, maxWatched / 2);
  if (users.every((user) => old.has(user))) return;

  const all = new Set([...new Set([...users, ...old])].slice(0, maxWatched));
  watched.set(session.mirror, all);
  session.mirror.watchPresence(all);
}

/**
 * watchPeopleIn is watchPeople for an open room. Its members are read after the
 * first stream has begun, so that stream watches those who have written.
 */
export function watchPeopleIn({ key, room, messages, readMarkers }: MirroredRoom) {
  const { mirror } = session;
  const isEarly = mirror.state === "connecting" && !mirror.isLarge(key);
  watchPeople([room.peer, ...room.otherMembers, ...(isEarly ? messages.map((m) => m.sender) : readMarkers.keys())]);
}
