import type { Settings } from "chat-client";
import { html } from "lit";
import { formatDuration, t, type Strings } from "../core/locale.ts";
import type { Field } from "../widgets/dialog.ts";
import { checkLimit, duration, limitFields, readLimit, size, type Limit } from "./limits.ts";
import { Loader } from "./loader.ts";
import { heading, list, row } from "./parts.ts";
import { afterDialog, askToChange, type Change, type Section, type View } from "./section.ts";

type Key = keyof Strings;

/** Toggle describes a switch, whose values are 0 and 1 in this module. */
interface Toggle extends Pick<Limit, "format" | "encode"> {
  labels: [Key, Key];
}

const toggle = (...labels: [Key, Key]): Toggle => ({ labels, format: (value) => t(labels[value]), encode: Boolean });

const fileSize: Limit = { ...size, max: 5 * 2 ** 30, special: [] };

type Setting = [name: keyof Settings, title: Key, text: Key, kind: Toggle | Limit];

const allSettings: Setting[] = [
  ["registrationClosed", "adminRegistration", "adminRegistrationText", toggle("adminOpen", "adminClosed")],
  ["guestsAllowed", "adminGuests", "adminGuestsText", toggle("adminNotAllowed", "adminAllowed")],
  ["editWindow", "adminEditWindow", "adminEditWindowText", duration],
  ["deleteWindow", "adminDeleteWindow", "adminDeleteWindowText", duration],
  ["retention", "rulesRetention", "adminRetentionText", duration],
  ["quotaBytes", "adminDataQuota", "adminDataQuotaText", size],
  ["maxFileBytes", "adminMaxFile", "adminMaxFileText", fileSize],
  ["fileQuotaBytes", "adminQuota", "adminQuotaText", size],
  ["guestFileQuotaBytes", "adminGuestQuota", "adminGuestQuotaText", size],
];

/** toNumber converts a boolean, a bigint or a duration. */
const toNumber = (value: any) => Number(value?.seconds ?? value ?? 0);

export const settingsSection: Section = (view) => {
  const loader = new Loader(view, async (o) => (await view.admin.getSettings({}, o)).settings!);
  const renderSetting = (setting: Setting, settings: Settings) => {
    const [name, title, text, kind] = setting;
    const value = toNumber(settings[name]);
    const control = html`<p class="value"><span>${kind.format(value)}</span>
      <button type="button" class="button link"
        aria-label=${t("adminActionOn", { action: t("adminChange"), name: t(title) })}
        @click=${() => changeSetting(view, setting, value, loader.load)}>${t("adminChange")}…</button></p>`;
    return row(t(title), [], [t(text)], control);
  };

  return () => [
    heading(t("adminSettings")),
    loader.render((settings) => list(allSettings.map((s) => renderSetting(s, settings)))),
  ];
};

/**
 * changeSetting sends only one setting, so that it does not undo the changes of
 * other operators.
 */
function changeSetting(view: View, setting: Setting, old: number, reload: () => void) {
  const [name, title, text, kind] = setting;
  const isLimit = "units" in kind;
  const fields = isLimit ? limitFields(kind, old) : [toggleField(title, kind, old)];
  const question = { title: t(title), text: t(text), fields, action: t("save") };
  const dialog = askToChange(view, question, async (values, admin) => {
    const value = isLimit ? readLimit(values) : Number(values.choice);

    // The value is sent even if it equals the old one, which may be outdated.
    const save: Change = (_, admin) => admin.updateSettings({ [name]: kind.encode(value) }).then(reload);
    const loss = name === "retention" && (await describeLoss(view, value));
    if (!loss) return save({}, admin);

    const warning = { title: t("rulesLossTitle"), text: loss, action: t("rulesLossAction"), danger: true };
    afterDialog(view, () => askToChange(view, warning, save));
  });
  if (isLimit) checkLimit(dialog, kind);
}

function toggleField(title: Key, { labels }: Toggle, old: number): Field {
  const options = labels.map((key, i): [string, string] => [String(i), t(key)]);
  return { name: "choice", type: "select", label: t(title), options, value: String(old) };
}

/** describeLoss returns a warning if a new retention removes messages. */
async function describeLoss(view: View, seconds: number): Promise<string> {
  // Another operator may have changed the settings meanwhile.
  const { retention, longerRetentionAllowed } = (await view.admin.getSettings({})).settings!;
  if (!seconds || seconds >= (toNumber(retention) || Infinity)) return "";
  return t(longerRetentionAllowed ? "adminLossWithoutRule" : "adminLoss", { duration: formatDuration(seconds) });
}
