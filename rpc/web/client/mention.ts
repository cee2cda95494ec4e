// rpc/client/mention.go has the same rule. rpc/client/testdata/mentions.json
// tests both.
import type { Client } from "./client.ts";

const maxMentions = 50; // the limit of the cluster
const maxSigns = 200; // bounds the work for one text
const maxNameLength = 256; // the longest display name
const maxPatternLength = 32;
const maxBatch = 100;
const timeoutMs = 3000;

type Named = { name: string; displayName?: string };

/** Mentions has what a text mentions. */
export interface Mentions {
  /** The values for the fields of a message with the same names. */
  mentions: string[];
  mentionsEveryone: boolean;

  /** The position of each mention in the text, including its sign. */
  ranges: { name: string; start: number; end: number }[];
}

/**
 * findMentions returns the members whom a text mentions. A mention is @ or ＠
 * and the longest name or display name that follows, in any case, or
 * "everyone". A name wins over an equal display name, and a display name that
 * several members share mentions nobody. In scripts with spaces, a mention is
 * not part of a word. Links and code in backticks mention nobody. Only the
 * first 200 signs count, and the result has at most 50 names.
 */
export function findMentions(text: string, members: readonly Named[]): Mentions {
  const owners = new Map<string, string>(); // "" for an ambiguous key
  for (const { name, displayName = "" } of members) {
    const key = caseless(displayName.trim());
    owners.set(key, (owners.get(key) ?? name) === name ? name : "");
  }
  for (const { name } of [...members, { name: "everyone" }]) owners.set(caseless(name), name);
  const ranges: Mentions["ranges"] = [];
  scan(text, (rest, start) => {
    for (let n = rest.length; n > 0; n--) {
      if (continuesWord(rest, n)) continue;
      const typed = rest.slice(0, n).join("");
      const name = owners.get(caseless(typed));
      if (name) ranges.push({ name, start, end: start + 1 + typed.length });
      if (name !== undefined) return typed.length;
    }
    return 0;
  });
  const names = new Set(ranges.map((r) => r.name));
  const mentionsEveryone = names.delete("everyone");
  return { mentions: [...names].slice(0, maxMentions), mentionsEveryone, ranges };
}

/**
 * findRoomMentions applies {@link findMentions} to the members of a room. It
 * loads only members who match a word after an @, so a text without @ needs no
 * call.
 *
 * A mention must not hold up its message. So if the search fails or takes more
 * than 3 s, the word after each @ counts as a name, and the cluster drops the
 * names of those who cannot read the room.
 */
export async function findRoomMentions(client: Client, roomId: string, text: string): Promise<Mentions> {
  const patterns = new Set<string>();
  const guesses: Named[] = [];
  scan(text, (rest) => {
    let n = 1;
    while (n < maxPatternLength && isWord(rest[0]) && isWord(rest[n])) n++;
    patterns.add(rest.slice(0, n).join(""));
    while (continuesWord(rest, n) || (!isWord(rest[0]) && /\p{L}/u.test(rest[n] ?? ""))) n++;
    guesses.push({ name: caseless(rest.slice(0, n).join("")) });
    return 0;
  });
  return findMentions(text, await matchingMembers(client, roomId, patterns).catch(() => guesses));
}

async function matchingMembers(client: Client, roomId: string, patterns: Set<string>): Promise<Named[]> {
  const options = { signal: AbortSignal.timeout(timeoutMs) };
  const found = new Set<string>();
  for (const pattern of patterns) {
    let pageToken = "";
    do {
      const page = await client.rooms.listMembers({ roomId, pattern, pageSize: 500, pageToken }, options);
      for (const { name } of page.members) if (name) found.add(name);
      pageToken = page.nextPageToken;
    } while (pageToken);
  }
  const members: Named[] = [];
  for (const names = [...found]; names.length; ) {
    const { accounts } = await client.accounts.batchGetAccounts({ names: names.splice(0, maxBatch) }, options);
    members.push(...accounts);
  }
  return members;
}

/**
 * scan calls match with the characters after each sign that can begin a
 * mention. match returns the length of the name in code units.
 */
function scan(text: string, match: (rest: string[], start: number) => number) {
  const tokens = /`+|[@＠]|(?::\/\/|\b[wW]{3}\.|\w\.[a-zA-Z]{2,}\/)[^\s<>"`，。、！？）」]*/gu;
  for (let signs = 0, found; signs < maxSigns && (found = tokens.exec(text)); ) {
    const { 0: token, index } = found;
    const at = tokens.lastIndex;
    if (token[0] === "`") {
      // As in CommonMark, an equally long run closes the code, and only a
      // fence needs no end.
      const end = new RegExp(`(?<!\`)\`{${token.length}}(?!\`)`).exec(text.slice(at));
      if (end) tokens.lastIndex += end.index + token.length;
      else if (token.length >= 3) return;
    } else if ((token === "@" || token === "＠") && !isWord([...text.slice(Math.max(0, index - 2), index)].at(-1))) {
      signs++;
      const rest = [...text.slice(at, at + 2 * maxNameLength)].slice(0, maxNameLength);
      if (rest[0]?.trim()) tokens.lastIndex += match(rest, index);
    }
  }
}

/**
 * continuesWord reports whether a name cannot end before text[i]. A dot or an @
 * between letters continues the word, as in an e-mail address.
 */
function continuesWord(text: string[], i: number): boolean {
  const joins = (j: number) => (text[j] === "." || text[j] === "@") && isWord(text[j - 1]) && isWord(text[j + 1]);
  return /\p{M}/u.test(text[i] ?? "") || (isWord(text[i - 1]) && isWord(text[i])) || joins(i) || joins(i - 1);
}

const unspaced =
  /[\p{sc=Han}\p{sc=Hira}\p{sc=Kana}\p{sc=Hang}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmr}\p{sc=Mymr}\p{sc=Tibt}ー\ufe0f]/u;

/**
 * isWord reports whether c is part of a word in a script with spaces. Korean
 * has spaces, but attaches particles to names.
 */
const isWord = (c = "") => /[\p{L}\p{M}\p{Nd}_]/u.test(c) && !unspaced.test(c);

/** caseless removes the case of a name in the same way as the cluster. */
const caseless = (name: string) =>
  name
    .normalize("NFKD")
    .replace(/(\p{sc=Greek})\p{Mn}+/gu, "$1")
    .toUpperCase()
    .toLowerCase()
    .replaceAll("ß", "ss")
    .replaceAll("i\u0307", "i")
    .normalize("NFC");
