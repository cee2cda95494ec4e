import { t } from "../core/locale.ts";
import { ask } from "../widgets/dialog.ts";
import { readAll } from "./loader.ts";
import { afterDialog, askToChange, type View } from "./section.ts";

/** deleteMessageByID asks for the ID of a message in one of the forms that the commands accept. */
export function deleteMessageByID(view: View) {
  const fields = [{ name: "id", label: t("adminID"), required: true, hint: t("adminIDHint") }];
  const question = { title: t("adminDeleteByID"), text: t("adminDeleteMessageText"), fields, danger: true };
  askToChange(view, { ...question, action: t("adminDeleteMessage") }, async ({ id }, admin) => {
    const [, room, seq] = /^(.+):(\d{1,18})$/.exec(id.replace(/\p{Bidi_Control}/gu, "")) ?? [];
    if (!seq) throw new Error(t("adminInvalidID"));

    await admin.deleteMessages({ roomId: await findRoomID(view, room), seqs: [BigInt(seq)] });
    afterDialog(view, () => ask(view, { title: t("adminMessageIsDeleted", { id }) }));
  });
}

/** A name must begin with #, because a user could give a room a name that is the ID of another room. */
async function findRoomID(view: View, room: string): Promise<string> {
  if (/^r\d+$/.test(room)) return room;
  const [, mark, pattern] = /^(#|key=)(.+)$/.exec(room) ?? [];
  if (!mark) throw new Error(t("adminInvalidID"));

  const fold = (name: string) => name.normalize("NFKC").toLowerCase();
  const rooms = readAll((page) => view.admin.listRooms({ ...page, pattern }).then((r) => [r.rooms, r.nextPageToken]));
  const ids: string[] = [];
  for await (const { id, key, name } of rooms) {
    if (mark === "key=" && key === pattern) return id;
    if (mark === "#" && fold(name) === fold(pattern)) ids.push(id);
  }

  if (ids.length !== 1) throw new Error(t(ids.length ? "adminAmbiguousRoom" : "adminUnknownRoom"));
  return ids[0];
}
