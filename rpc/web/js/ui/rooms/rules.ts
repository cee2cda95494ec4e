import { MemberRole, RoomKind, type Operation, type Room, type Rules, type Settings } from "chat-client";
import { newest } from "../widgets/confirm.ts";
import { ask, type Field } from "../widgets/dialog.ts";
import { formatDuration, t, type Strings } from "../core/locale.ts";
import { session } from "../core/session.ts";

const { READER, MEMBER, MODERATOR, OWNER, NOBODY } = MemberRole;

const minute = 60;
const hour = 3600;
const day = 86400;

type Duration = { seconds: bigint } | undefined;
type Option = [value: string, label: string];

/**
 * changeRules shows the rules of a room in a dialog, and saves the rules that
 * the user changes.
 */
export async function changeRules(from: Node, room: Room) {
  const root = from.getRootNode();
  const { rooms, cluster } = session.client;
  const readSettings = async () => (await cluster.getSettings({}, newest)).settings!;
  const readRules = async () => (await rooms.getRoom({ roomId: room.id }, newest)).room!.rules;
  const fields = createFields(room, await readSettings());

  const save = async (rules: object, op: Operation) => {
    const rulesMask = { paths: Object.keys(rules).map(toSnakeCase) };
    await op.rooms.updateRoom({ roomId: room.id, rules, rulesMask });
  };

  const dialog = ask(root, { title: t("rulesTitle"), fields, action: t("save") }, async (values, op) => {
    const changed = fields.filter(({ name, value }) => values[name] !== value);
    const changes = Object.fromEntries(changed.map(({ name }) => [name, parseRule(name, values[name])]));
    if (!changed.length) return;
    if (!("retention" in changes)) return save(changes, op);

    const text = describeLoss((await readRules())?.retention, changes.retention as Duration, await readSettings());
    if (!text) return save(changes, op);

    // The next dialog opens after this dialog has closed.
    const warning = { title: t("rulesLossTitle"), text, action: t("rulesLossAction"), danger: true };
    if (dialog.open) setTimeout(() => ask(root, warning, (_, op) => save(changes, op)));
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
  const pauses = [option(0, "rulesOff"), ...[10, 30, minute, 5 * minute, hour].map(durationOption)];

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
    { ...select("slowMode", "rulesSlowMode", pauses, rules.slowMode?.seconds ?? 0), hint: t("rulesSlowModeHint") },
    ...(room.keepsVersions ? [] : [retentionField(rules.retention, settings)]),
    { ...checkbox("hideHistory", "rulesHideHistory"), hint: t("rulesHideHistoryHint") },
    ...(room.kind === RoomKind.PUBLIC ? [checkbox("guestsAllowed", "rulesGuests")] : []),
  ];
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

/** describeLoss returns a warning if a new rule deletes messages earlier, and otherwise "". */
function describeLoss(old: Duration, wanted: Duration, settings: Settings): string {
  const [before, after] = [old, wanted].map((rule) => retentionOf(rule, settings));
  return after < before ? t("rulesLossText", { duration: formatDuration(after) }) : "";
}

const durationOption = (seconds: number): Option => [String(seconds), formatDuration(seconds)];
