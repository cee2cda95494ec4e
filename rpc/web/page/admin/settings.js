// Each dialog sends one setting, so that it does not undo the changes of other
// operators.
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { button, heading, list, Loader, row } from "./elements.js";
import { formatLimit, toSeconds, units } from "./format.js";

/**
 * allSettings describes the settings. labels has the texts for false and for
 * true. A setting whose name ends with Bytes is a size, and the others are
 * durations. With isLimited, "No limit" is not offered.
 */
const allSettings = [
  {
    name: "registrationClosed",
    title: "Registration",
    text: "If it is open, everybody can create an account. Otherwise only operators can.",
    labels: ["Open", "Closed"],
  },
  {
    name: "guestsAllowed",
    title: "New guests",
    text: "Guests need no password. They join only rooms that allow guests or invite them.",
    labels: ["Not allowed", "Allowed"],
  },
  { name: "editWindow", title: "Time to edit", text: "Authors can edit a message for this time." },
  {
    name: "deleteWindow",
    title: "Time to delete",
    text: "Authors can delete a message for this time. Moderators have no limit.",
  },
  {
    name: "retention",
    title: "Retention",
    text: "Messages are removed after this time, or earlier if their room has such a rule.",
  },
  { name: "maxFileBytes", title: "Largest file", text: "One file can have this size, at most 5 GiB.", isLimited: true },
  {
    name: "fileQuotaBytes",
    title: "Files of an account",
    text: "The files of an account can have this size for each year of its age. A lower quota removes no files.",
  },
  { name: "guestFileQuotaBytes", title: "Files of a guest", text: "The files of a guest can have this size." },
];

const sizeUnits = [
  [2 ** 30, "GiB"],
  [2 ** 20, "MiB"],
  [2 ** 10, "KiB"],
  [1, "bytes"],
];

function formatBytes(value) {
  const [size, unit] = sizeUnits.find(([size]) => Number(value) % size === 0);
  return value ? `${Number(value) / size} ${unit}` : "No limit";
}

export function settingsSection({ admin }) {
  const save = async (change) => {
    const update = () => admin.updateSettings(change).then(() => void loader.load());
    const text = await describeLoss(admin, change);
    if (!text) return update();
    setTimeout(() => ask({ title: "Remove old messages?", text, action: "Remove old messages", danger: true }, update));
  };
  const loader = new Loader(async (options) => {
    const { settings } = await admin.getSettings({}, options);
    return [list(allSettings.map((s) => createRow(s, settings[s.name], save)))];
  });
  return [heading("Settings"), loader.element];
}

function createRow(setting, value, save) {
  const { name, title, text, labels } = setting;
  const [askFor, format] = labels
    ? [askForChoice, (value) => labels[+value]]
    : name.endsWith("Bytes")
      ? [askForSize, formatBytes]
      : [askForDuration, formatLimit];
  const change = button("Change…", () => askFor(setting, value, save), "link");
  change.ariaLabel = `Change: ${title}`;
  const current = h("span", {}, format(value));
  return row(title, [], [text], h("p", { className: "value" }, current, change));
}

function askForChoice({ name, title, text, labels }, value, save) {
  const fields = [{ name: "choice", type: "select", label: title, options: [...labels.entries()], value: +value }];
  ask({ title, text, fields, action: "Save" }, ({ choice }) => +choice === +value || save({ [name]: choice === "1" }));
}

function askForDuration(setting, value, save) {
  const plurals = units.map(([size, noun]) => [size, `${noun}s`]);
  askForLimit(setting, toSeconds(value), plurals, (seconds) => save({ [setting.name]: { seconds } }));
}

function askForSize(setting, value, save) {
  askForLimit(setting, Number(value), sizeUnits, (bytes) => save({ [setting.name]: bytes }));
}

/** askForLimit asks for a number and a unit, and saves their product. */
function askForLimit({ title, text, isLimited }, old, units, save) {
  const [size] = units.find(([size]) => old % size === 0);
  const options = units.map(([size, plural]) => [size, `Limit in ${plural}`]);
  if (!isLimited) options.unshift([0, "No limit"]);
  const fields = [
    { name: "unit", type: "select", label: "Limit", options, value: old && size },
    { name: "amount", type: "number", label: "Number", value: old / size || "", min: 1, required: true },
  ];
  const { elements } = ask({ title, text, fields, action: "Save" }, async ({ unit, amount }) => {
    if (unit * amount !== old) await save(BigInt(unit * amount));
  });
  elements.unit.onchange = () =>
    void (elements.amount.disabled = elements.amount.parentElement.hidden = !+elements.unit.value);
  elements.unit.onchange();
}

/**
 * describeLoss returns a warning if a change can remove messages, and otherwise
 * "".
 */
async function describeLoss(admin, { retention }) {
  if (!toSeconds(retention)) return "";
  // Another operator may have changed the settings meanwhile.
  const { settings } = await admin.getSettings({});
  const rooms = settings.longerRetentionAllowed ? "all rooms without their own rule" : "all rooms";
  const effect = `are removed from ${rooms}. This cannot be undone.`;
  const isShorter = toSeconds(retention) < (toSeconds(settings.retention) || Infinity);
  return isShorter ? `Messages older than ${formatLimit(retention)} ${effect}` : "";
}
