import { MemberRole, RoomKind, type Room, type Rules, type Settings } from "chat-client";
import { ask, type Field } from "../widgets/dialog.ts";
import { applyChange } from "../widgets/roomchange.ts";
import { formatDuration, t, type Strings } from "../core/locale.ts";
import { session } from "../core/session.ts";

const { READER, MEMBER, MODERATOR, OWNER, NOBODY } = MemberRole;

const minute = 60;
const hour = 3600;
const day = 86400;

/** newest lets a read see the changes of all users and devices. */
const newest = { headers: { "Chat-Consistency": "linearizable" } };

type Duration = { seconds: bigint } | undefined;
type Option = [value: string, label: string];

/**
 * changeRules shows the rules of a room in a dialog, and saves the rules that
 * the user changes.
 */
export async function changeRules(from: Node, room: Room) {
  const root = from.getRootNode();
  const settings = (await session.client.cluster.getSettings({}, newest)).settings!;
  askForRules(root, room, t("rulesTitle"), createFields(room, settings), settings);
}

/** changeSlowMode is changeRules for a moderator, who can change only that rule. */
export const changeSlowMode = (from: Node, room: Room) =>
  askForRules(from.getRootNode(), room, t("rulesSlowMode"), [slowModeField(room)]);

function askForRules(root: Node, room: Room, title: string, fields: Field[], settings?: Settings) {
  ask(root, { title, fields, action: t("save") }, async (values, op) => {
    // Another user may have changed the other rules in the meantime.
    const changed = fields.filter(({ name, value }) => values[name] !== value || fields.length === 1);
    if (!changed.length) return;

    const rules = Object.fromEntries(changed.map(({ name }) => [name, parseRule(name, values[name])]));
    const value = { roomId: room.id, rules, rulesMask: { paths: Object.keys(rules).map(toSnakeCase) } };

    const age = "retention" in rules ? retentionOf(rules.retention as Duration, settings) : Infinity;
    const warning = age < Infinity ? t("rulesLossText", { duration: formatDuration(age) }) : "";
    const question = warning
      ? { title: t("rulesLossTitle"), action: t("rulesLossAction"), danger: true }
      : { title, action: t("save"), danger: true };
    await applyChange(root, { case: "updateRoom", value }, question, op, warning);
  });
}

const toSnakeCase = (name: string) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

/**
 * retentionOf returns the age in seconds at which the messages of a room with a
 * rule are deleted, or Infinity. The retention of the cluster is an upper limit.
 */
export function retentionOf(rule: Duration, settings?: Settings): number {
  const toSeconds = (d: Duration) => Number(d?.seconds) || Infinity;
  const limit = toSeconds(settings?.retention);
  if (!rule) return limit;
  return settings?.longerRetentionAllowed ? toSeconds(rule) : Math.min(toSeconds(rule), limit);
}

function createFields(room: Room, settings: Settings): Field[] {
  const rules: Partial<Rules> = room.rules ?? {};
  const option = (value: number | string, key: keyof Strings): Option => [String(value), t(key)];
  const roles = [
    option(READER, "rulesReaders"),
    option(MEMBER, "rulesMembers"),
    option(MODERATOR, "rulesModerators"),
    option(OWNER, "rulesOwner"),
    option(NOBODY, "rulesNobody"),
  ];

  const checkbox = (name: "hideHistory" | "guestsAllowed", key: keyof Strings) => ({
    name,
    label: t(key),
    type: "checkbox",
    value: !!rules[name],
  });

  return [
    select("send", "rulesSend", roles, rules.send || MEMBER),
    select("threadReply", "rulesThreadReply", [option(0, "rulesSenders"), ...roles], rules.threadReply ?? 0),
    select("invite", "rulesInvite", roles, rules.invite || MEMBER),
    slowModeField(room),
    ...(room.keepsVersions ? [] : [retentionField(rules.retention, settings)]),
    { ...checkbox("hideHistory", "rulesHideHistory"), hint: t("rulesHideHistoryHint") },
    ...(room.kind === RoomKind.PUBLIC ? [checkbox("guestsAllowed", "rulesGuests")] : []),
  ];
}

function slowModeField({ rules }: Room): Field {
  const pauses: Option[] = [["0", t("rulesOff")], ...[10, 30, minute, 5 * minute, hour].map(durationOption)];
  return {
    ...select("slowMode", "rulesSlowMode", pauses, rules?.slowMode?.seconds ?? 0),
    hint: t("rulesSlowModeHint"),
  };
}

/** retentionField offers only ages that take effect, and shows the effect of each rule. */
function retentionField(current: Duration, settings: Settings): Field {
  const ageOf = (value: string) => retentionOf(parseRule("retention", value) as Duration, settings);
  const label = (value: string) => {
    const age = ageOf(value) === Infinity ? t("rulesForever") : formatDuration(ageOf(value));
    return value ? age : `${t("rulesDefault")} (${age})`;
  };

  const limit = ageOf("0");
  const value = String(current?.seconds ?? "");
  const ages = [0, day, 7 * day, 30 * day].filter((age) => (age || Infinity) <= limit).map(String);
  const options = [...new Set(["", ...ages, value])].map((value): Option => [value, label(value)]);
  const hint =
    limit === Infinity ? t("rulesRetentionHint") : t("rulesRetentionLimit", { duration: formatDuration(limit) });
  return { name: "retention", label: t("rulesRetention"), type: "select", options, value, hint };
}

/**
 * select returns a field with options. Other clients can set any duration, so
 * select adds an option for the current one if there is none.
 */
function select(name: string, key: keyof Strings, options: Option[], current: number | bigint | string): Field {
  const value = String(current);
  if (!options.some(([v]) => v === value)) options = [...options, durationOption(Number(value))];
  return { name, label: t(key), type: "select", options, value };
}

function parseRule(name: string, value: string | boolean) {
  if (name === "slowMode" || name === "retention") return value === "" ? undefined : { seconds: BigInt(value) };
  return typeof value === "boolean" ? value : Number(value);
}

const durationOption = (seconds: number): Option => [String(seconds), formatDuration(seconds)];
