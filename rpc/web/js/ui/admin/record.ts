import type { Room } from "chat-client";
import { t } from "../core/locale.ts";
import type { MenuItem } from "../widgets/menu.ts";
import { tag, when } from "./parts.ts";
import { askToChange, type View } from "./section.ts";

/** recordTag says whether a room keeps versions, or is on a legal hold. */
export const recordTag = (room: Room) =>
  when(room.keepsVersions, tag(t(room.legalHold ? "adminOnHold" : "adminKeepsRecord")));

/** recordItem opens the dialog for the versions and the legal hold of a room. */
export function recordItem(view: View, name: string, room: Room, reload: () => void): MenuItem {
  const fields = [
    {
      name: "keepVersions",
      label: t("adminKeepVersions"),
      hint: t("adminKeepVersionsHint"),
      value: room.keepsVersions,
    },
    { name: "legalHold", label: t("adminLegalHold"), hint: t("adminLegalHoldHint"), value: room.legalHold },
  ].map((field) => ({ ...field, type: "checkbox" }));
  const question = { title: t("adminActionOn", { action: t("adminRecord"), name }), fields, action: t("save") };

  // The list may be outdated, so an unchanged field must not end a newer hold.
  const run = () =>
    askToChange(view, question, async (values, admin) => {
      const changed = fields.filter(({ name, value }) => values[name] !== value);
      if (!changed.length) return;
      const changes = Object.fromEntries(changed.map(({ name }) => [name, values[name]]));
      await admin.setRecordKeeping({ roomId: room.id, ...changes });
      reload();
    });
  return { label: `${t("adminRecord")}…`, run };
}
