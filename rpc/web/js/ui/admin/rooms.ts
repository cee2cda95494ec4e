import { reason, RoomKind, type Room } from "chat-client";
import { unlessGone } from "../core/errors.ts";
import { formatDuration, t } from "../core/locale.ts";
import { isDirect } from "../core/room.ts";
import { deleteMessageByID } from "./messageid.ts";
import { maxPageSize, PagedList } from "./loader.ts";
import { roleTag } from "./members.ts";
import { roomName } from "./names.ts";
import { button, heading, menuButton, notice, row, searchField, selectField, tag, when } from "./parts.ts";
import { plannedItem, preview, Refusal, type Plan } from "./plan.ts";
import { hasRecord, recordItem, recordTag } from "./record.ts";
import type { Section, View } from "./section.ts";

/** roomsSection lists all rooms, or the rooms of a user. */
export const roomsSection: Section = (view, { user, pattern: initial = "" }) => {
  let pattern = initial;
  let shown = ""; // the value of the filter
  const rooms = new PagedList<Room>(view, async ({ pageSize, pageToken }, o) => {
    // A node has no list of the rooms with a record, and an old one none of those on hold.
    const legalHold = shown === "held";
    const isShown = (room: Room) => !shown || (legalHold ? room.legalHold : hasRecord(room));
    const request = { user, pattern, legalHold, pageSize: shown === "record" ? maxPageSize : pageSize };

    const found: Room[] = [];
    do {
      const page = await view.admin.listRooms({ ...request, pageToken }, o);
      found.push(...page.rooms.filter(isShown));
      pageToken = page.nextPageToken;
    } while (shown && pageToken && found.length < pageSize);
    return [found, pageToken];
  });
  const find = (text: string) => {
    pattern = text;
    rooms.restart();
  };
  const filter = (value: string) => {
    shown = value;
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
        ["record", t("adminRoomsWithRecord")],
      ],
      filter,
    ),
    when(shown, notice(t("adminRecordReaders"))),
    rooms.render((room) => renderRoom(view, room, rooms.reload), t("adminNoRooms")),
  ];
};

function renderRoom(view: View, room: Room, reload: () => void) {
  const { id, kind } = room;
  const name = roomName(room);
  const members = t("memberCount", { count: room.members });
  const menu = menuButton(name, () => [
    recordItem(view, name, room, reload),
    plannedItem(view, name, {
      action: t("deleteRoomAction"),
      danger: true,
      plan: () => planDeletion(view, room),
      reload,
    }),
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
    [id, room.displayName, room.topic, ...describeTimes(room)],
    button(members, () => view.open("rooms", { room: { id, name, kind, key: room.key } }), "link"),
    menu,
  );
}

function describeTimes({ deleteAfter, rules }: Room) {
  const slowMode = Number(rules?.slowMode?.seconds ?? 0);
  return [
    slowMode ? t("adminSlowMode", { duration: formatDuration(slowMode) }) : "",
    deleteAfter && t("adminLifetime", { duration: formatDuration(Number(deleteAfter.seconds)) }),
  ];
}

async function planDeletion(view: View, listed: Room): Promise<Plan> {
  const { id: roomId, keepsVersions } = listed;
  const found = await preview(view, { case: "deleteRoom", value: { roomId } }).catch((err) => {
    throw reason(err) === "LEGAL_HOLD" ? new Refusal(t("adminHeldRoom")) : err;
  });

  const room = found?.room ?? listed;
  const expected = found?.expected ?? { consequences: { deletesRoom: true, deletesRecord: keepsVersions } };
  return {
    text: [
      t("adminDeleteRoomText", { id: roomId, members: t("memberCount", { count: room.members }) }),
      hasRecord(room) && t("adminDeleteRecord"),
    ],
    run: (_, admin) => admin.deleteRoom({ roomId, expected }).catch(unlessGone),
  };
}
