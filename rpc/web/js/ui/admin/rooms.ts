import { RoomKind, type Room } from "chat-client";
import { toPattern } from "../core/directory.ts";
import { unlessGone } from "../core/errors.ts";
import { t } from "../core/locale.ts";
import { isDirect } from "../core/room.ts";
import { ask } from "../widgets/dialog.ts";
import { PagedList } from "./loader.ts";
import { roleTag } from "./members.ts";
import { button, heading, menuButton, row, searchField, selectField, tag, when } from "./parts.ts";
import { recordItem, recordTag } from "./record.ts";
import { afterDialog, askToChange, changeItem, type Section, type View } from "./section.ts";

/** roomsSection lists all rooms, or the rooms of a user. */
export const roomsSection: Section = (view, { user, pattern: initial = "" }) => {
  let pattern = initial;
  let legalHold = false;
  const rooms = new PagedList(view, (page, o) =>
    view.admin.listRooms({ ...page, user, pattern, legalHold }, o).then((r) => [r.rooms, r.nextPageToken]),
  );
  const find = (text: string) => {
    pattern = text;
    rooms.restart();
  };
  const filter = (value: string) => {
    legalHold = !!value;
    rooms.restart();
  };

  return () => [
    heading(
      user ? t("adminRoomsOf", { name: user }) : t("rooms"),
      button(`${t("adminDeleteByID")}…`, () => deleteMessageByID(view)),
    ),
    searchField(t("adminFindRoom"), initial, find),
    selectField(
      t("adminRoomFilter"),
      [
        ["", t("adminAllRooms")],
        ["held", t("adminRoomsOnHold")],
      ],
      filter,
    ),
    rooms.render((room) => renderRoom(view, room, rooms.reload), t("adminNoRooms")),
  ];
};

function renderRoom(view: View, room: Room, reload: () => void) {
  const { id, kind } = room;
  const name = room.name || room.peer || room.otherMembers.join(", ") || t("deletedAccount");
  const members = t("memberCount", { count: room.members });
  const deletion = { action: t("deleteRoomAction"), text: t("adminDeleteRoomText", { id, members }), danger: true };
  const menu = menuButton(name, () => [
    recordItem(view, name, room, reload),
    changeItem(view, name, deletion, (_, admin) => admin.deleteRoom({ roomId: id }).catch(unlessGone).then(reload)),
  ]);
  if (isDirect(room)) return row(name, [tag(t("adminDirect")), recordTag(room)], [id], menu);

  return row(
    name,
    [
      when(kind === RoomKind.PRIVATE, tag(t("adminPrivate"))),
      when(room.rules?.guestsAllowed, tag(t("adminAllowsGuests"))),
      recordTag(room),
      roleTag(room.role),
    ],
    [id, room.displayName, room.topic],
    button(members, () => view.open("rooms", { room: { id, name, kind, key: room.key } }), "link"),
    menu,
  );
}

function deleteMessageByID(view: View) {
  const fields = [{ name: "id", label: t("adminID"), required: true, hint: t("adminIDHint") }];
  const question = { title: t("adminDeleteByID"), text: t("adminDeleteMessageText"), fields, danger: true };
  askToChange(view, { ...question, action: t("adminDeleteMessage") }, async ({ id }, admin) => {
    const [, roomId, seq] = /^(\w+):(\d{1,18})$/.exec(toPattern(id)) ?? [];
    if (!seq) throw new Error(t("adminInvalidID"));
    await admin.deleteMessages({ roomId, seqs: [BigInt(seq)] });
    afterDialog(view, () => ask(view, { title: t("adminMessageIsDeleted", { id }) }));
  });
}
