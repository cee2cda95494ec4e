import { MemberRole, RoomKind } from "/chat/client.js";
import { ask } from "./dialog.js";
import { formatLimit, toSeconds } from "./format.js";

const { READER, MEMBER, MODERATOR, OWNER, NOBODY } = MemberRole;
const roles = [
  [READER, "Readers and members"],
  [MEMBER, "Members"],
  [MODERATOR, "Moderators"],
  [OWNER, "The owner"],
  [NOBODY, "Nobody"],
];
const durationOption = (seconds) => [seconds, formatLimit({ seconds })];
const pauses = [[0, "Off"], ...[10, 30, 60, 300, 3600].map(durationOption)];
const retentions = [["", "Default"], ...[0, 1, 7, 30].map((days) => durationOption(days * 86400))];

/**
 * changeRules shows the rules of a room in a dialog, and saves the rules that
 * the user changes.
 */
export function changeRules({ chat }, room) {
  const fields = createFields(room);
  // Somebody else may change the rules while the dialog is open.
  const readRules = async () => (await chat.rooms.getRoom({ roomId: room.id })).room.rules;
  ask({ title: "Change rules", fields, action: "Save" }, async (values) => {
    const changed = fields.filter(({ name, value }) => values[name] !== value);
    const changes = Object.fromEntries(changed.map(({ name }) => [name, parseRule(name, values[name])]));
    // $typeName is removed. With it, the client would expect complete messages
    // in the fields.
    const save = async () =>
      chat.rooms.updateRoom({ roomId: room.id, rules: { ...(await readRules()), ...changes, $typeName: undefined } });
    const text =
      "retention" in changes && (await describeLoss(chat, (await readRules())?.retention, changes.retention));
    if (!text) return save();
    setTimeout(() => ask({ title: "Remove old messages?", text, action: "Remove old messages", danger: true }, save));
  });
}

function createFields({ kind, rules = {} }) {
  const checkbox = (name, label) => ({ name, label, type: "checkbox", value: !!rules[name] });
  return [
    select("send", "Who may send messages", roles, rules.send || MEMBER),
    select(
      "threadReply",
      "Who may reply in threads",
      [[0, "All who may send messages"], ...roles],
      rules.threadReply ?? 0,
    ),
    select("invite", "Who may invite", roles, rules.invite || MEMBER),
    {
      ...select("slowMode", "Slow mode", pauses, toSeconds(rules.slowMode)),
      hint: "The pause between two messages of a member.",
    },
    {
      ...select("retention", "Retention", retentions, rules.retention?.seconds ?? ""),
      hint: "Older messages are removed.",
    },
    checkbox("hideHistory", "New members do not see earlier messages"),
    kind === RoomKind.PUBLIC && checkbox("guestsAllowed", "Guests can join without an invitation"),
  ].filter(Boolean);
}

const isDuration = (name) => name === "slowMode" || name === "retention";

/**
 * select returns a field with options. Other clients can set any value, so
 * select adds an option for the current value if there is none.
 */
function select(name, label, options, current) {
  const value = String(current);
  if (!options.some(([v]) => String(v) === value))
    options = [...options, isDuration(name) ? durationOption(value) : [value, "Other"]];
  return { name, label, type: "select", options, value };
}

function parseRule(name, value) {
  if (isDuration(name)) return value === "" ? undefined : { seconds: BigInt(value) };
  return typeof value === "boolean" ? value : +value;
}

/**
 * describeLoss returns a warning if the new retention is shorter than the old
 * retention, and otherwise "". An undefined retention stands for the default of
 * the cluster.
 */
async function describeLoss(chat, old, wanted) {
  const { settings } = await chat.cluster.getSettings({});
  const [before, seconds] = [old, wanted].map((retention) => toSeconds(retention ?? settings.retention) || Infinity);
  return seconds < before
    ? `Messages older than ${formatLimit({ seconds })} are removed for everybody. This cannot be undone.`
    : "";
}
