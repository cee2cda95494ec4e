// This file has the forms for durations and sizes.
import { formatDuration, formatNumber, t, type Strings } from "../core/locale.ts";
import type { Field } from "../widgets/dialog.ts";

/** Limit describes the values of a limit, which are seconds or bytes. */
export interface Limit {
  /** The units, largest first. */
  units: [size: number, label: keyof Strings][];
  min: number;
  max: number;

  /** The values that need no number, such as 0 for no limit. */
  special: [value: number, label: keyof Strings][];
  format(value: number): string;
  encode(value: number): unknown;
}

const day = 86400;

export const duration: Limit = {
  units: [
    [day, "adminDays"],
    [3600, "adminHours"],
    [60, "adminMinutes"],
    [1, "adminSeconds"],
  ],
  min: 60,
  max: 100 * 365 * day,
  special: [[0, "rulesForever"]],
  format: (seconds) => (seconds ? formatDuration(seconds) : t("rulesForever")),
  encode: (seconds) => ({ seconds: BigInt(seconds) }),
};

// formatSize rounds to decimal units, but an operator needs the exact limit.
export const size: Limit = {
  units: [
    [2 ** 30, "adminGiB"],
    [2 ** 20, "adminMiB"],
    [2 ** 10, "adminKiB"],
    [1, "adminBytes"],
  ],
  min: 1,
  max: 2 ** 50,
  special: [[0, "rulesForever"]],
  format(bytes) {
    const [unit, label] = largestUnit(size, bytes);
    return bytes ? `${formatNumber(bytes / unit)} ${t(label)}` : t("rulesForever");
  },
  encode: BigInt,
};

const largestUnit = (limit: Limit, value: number) => limit.units.find(([unit]) => value % unit === 0)!;

/** limitFields returns the fields of a limit. Pass their dialog to checkLimit. */
export function limitFields(limit: Limit, old: number): Field[] {
  const options = [
    ...limit.special.map(([value, label]): [string, string] => [String(value), t(label)]),
    ...limit.units.map(([unit, label]): [string, string] => [String(unit), t("adminLimitIn", { unit: t(label) })]),
  ];
  const [unit] = largestUnit(limit, old);
  return [
    { name: "unit", type: "select", label: t("adminLimit"), options, value: String(old > 0 ? unit : old) },
    { name: "amount", type: "number", label: t("adminAmount"), value: old > 0 ? `${old / unit}` : "", required: true },
  ];
}

/** readLimit returns the value that the fields of limitFields describe. */
export const readLimit = ({ unit, amount }: Record<string, any>) => (unit > 0 ? unit * amount : Number(unit));

/**
 * checkLimit lets the browser check the range in the chosen unit, and explain it
 * in the user's language. It hides the number if the choice needs none.
 */
export function checkLimit(dialog: HTMLDialogElement, limit: Limit) {
  const select = dialog.querySelector("select")!;
  const amount = dialog.querySelector("input")!;
  const update = () => {
    const unit = Number(select.value);
    amount.parentElement!.hidden = unit <= 0;
    amount.disabled = unit <= 0;
    if (amount.disabled) return;

    amount.min = String(Math.ceil(limit.min / unit));
    amount.max = String(Math.floor(limit.max / unit));
  };
  select.onchange = update;
  update();
}
