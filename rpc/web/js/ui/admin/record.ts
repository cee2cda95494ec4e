import { reason, type Room } from "chat-client";
import { formatDuration, t } from "../core/locale.ts";
import type { MenuItem } from "../widgets/menu.ts";
import { findRoom } from "./names.ts";
import { tag, when } from "./parts.ts";
import { plannedItem, preview, Refusal, type Plan, type Values } from "./plan.ts";
import type { View } from "./section.ts";

/** hasRecord reports whether a room keeps versions, or still has some. */
export const hasRecord = (room: Room) => room.keepsVersions || room.hasVersions;

/** recordTag says whether a room has a record, or is on a legal hold. */
export function recordTag(room: Room) {
  if (room.legalHold) return tag(t("adminOnHold"));
  return when(hasRecord(room), tag(t(room.keepsVersions ? "adminKeepsRecord" : "adminHasRecord")));
}

/** recordItem opens the dialog for the versions and the legal hold of a room. */
export function recordItem(view: View, name: string, room: Room, reload: () => void): MenuItem {
  const fields = [
    {
      name: "keepVersions",
      label: t("adminKeepVersions"),
      hint: `${t("adminKeepVersionsHint")} ${t("adminRecordReaders")}`,
      value: room.keepsVersions,
    },
    { name: "legalHold", label: t("adminLegalHold"), hint: t("adminLegalHoldHint"), value: room.legalHold },
  ].map((field) => ({ ...field, type: "checkbox" }));

  const dependsOn = fields.map(({ name }) => name);
  const plan = (values: Values) => planRecord(view, room, values);
  return plannedItem(view, name, { action: t("save"), fields, dependsOn, plan, reload }, t("adminRecord"));
}

async function planRecord(view: View, room: Room, values: Values): Promise<Plan> {
  // An old node ignores the expectation, so an unchanged field must not end a newer hold.
  const ifChanged = (value: boolean, old: boolean) => (value === old ? undefined : value);
  const { id: roomId, keepsVersions, legalHold, deleteAfter } = room;
  const request = {
    roomId,
    keepVersions: ifChanged(values.keepVersions, keepsVersions),
    legalHold: ifChanged(values.legalHold, legalHold),
    expected: { keepsVersions, legalHold },
  };

  const found = await preview(view, { case: "setRecordKeeping", value: request }).catch(async (err) => {
    if (reason(err) === "LEGAL_HOLD") throw new Refusal(t("adminHoldNeedsVersions"));
    const current = reason(err) === "CHANGED_ELSEWHERE" && (await findRoom(view, roomId));
    throw current ? new Refusal(describeRecord(current)) : err;
  });

  const endsHold = request.legalHold === false;
  const retention = found?.expected?.consequences?.retention;
  const text = [
    retention && t("adminHoldLoss", { duration: formatDuration(Number(retention.seconds)) }),
    endsHold && !found && t("adminHoldUnknownLoss"),
    endsHold && deleteAfter && t("adminHoldLifetime", { duration: formatDuration(Number(deleteAfter.seconds)) }),
  ];
  return {
    text,
    danger: text.some(Boolean),
    run: (_, admin) => admin.setRecordKeeping({ ...request, expected: found?.expected ?? request.expected }),
  };
}

function describeRecord(room: Room) {
  if (room.legalHold) return t("adminNowOnHold");
  return t(room.keepsVersions ? "adminNowKeepsRecord" : "adminNowNoRecord");
}
