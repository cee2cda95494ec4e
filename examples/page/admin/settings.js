// Each dialog sends one setting, so that it does not undo the changes of other
// operators.
import { ask } from "../dialog.js";
import { h } from "../dom.js";
import { formatLimit, largestUnit, toSeconds, units } from "../format.js";
import { button, heading, list, Loader, row } from "./elements.js";

/**
 * allSettings describes the settings. labels has the texts for false and for
 * true. A setting without labels is a duration.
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
];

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
  const { title, text, labels } = setting;
  const change = button("Change…", () => (labels ? askForChoice : askForDuration)(setting, value, save), "link");
  change.ariaLabel = `Change: ${title}`;
  const current = h("span", {}, labels ? labels[+value] : formatLimit(value));
  return row(title, [], [text], h("p", { className: "value" }, current, change));
}

function askForChoice({ name, title, text, labels }, value, save) {
  const fields = [{ name: "choice", type: "select", label: title, options: [...labels.entries()], value: +value }];
  ask({ title, text, fields, action: "Save" }, ({ choice }) => +choice === +value || save({ [name]: choice === "1" }));
}

function askForDuration({ name, title, text }, value, save) {
  const old = toSeconds(value);
  const [size] = largestUnit(old);
  const options = [[0, "No limit"], ...units.map(([size, noun]) => [size, `Limit in ${noun}s`])];
  const fields = [
    { name: "unit", type: "select", label: "Limit", options, value: old && size },
    { name: "amount", type: "number", label: "Number", value: old / size || "", min: 1, required: true },
  ];
  const { elements } = ask({ title, text, fields, action: "Save" }, async ({ unit, amount }) => {
    if (unit * amount !== old) await save({ [name]: { seconds: BigInt(unit * amount) } });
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
