// These notices lead a user into a room. They use the styles of notice.ts.
import { MemberRole, reason, type Room } from "chat-client";
import { html } from "lit";
import { hasDirectory } from "../core/directory.ts";
import { unlessLeft } from "../core/errors.ts";
import { icon } from "../core/icons.ts";
import { t } from "../core/locale.ts";
import { renderNotice, renderWaiting } from "./notice.ts";
import { nameText } from "../core/person.ts";
import { showProgress } from "./progress.ts";
import { hasRoomList, inRoom, title } from "../core/room.ts";
import { operation } from "../core/session.ts";

/**
 * renderPublicRoom shows a non-member the way into a public room. Anybody could
 * guess its ID, so without a directory, the nodes demand the name of the room.
 */
export function renderPublicRoom(from: Node, roomId: string) {
  const mayJoin = hasDirectory();
  if (mayJoin === undefined) return renderWaiting();
  if (!mayJoin && hasRoomList(from)) return renderNotice("hash", t("joinByName"));
  if (!mayJoin) return renderNotice("lock", t("NO_SUCH_ROOM")); // the page has no search for rooms

  const join = () => showProgress(from, operation().rooms.joinRoom({ room: { case: "roomId", value: roomId } }));
  return html`<div class="vacant" part="notice">${icon("hash")}<p>${t("joinToRead")}</p>
    <div><button type="button" class="button primary" @click=${join}>${t("join")}</button></div></div>`;
}

/** declineInvitation also succeeds if the invitation is gone, but never ends a membership. */
export async function declineInvitation({ id: roomId }: Room) {
  try {
    await operation().rooms.leaveRoom({ roomId, expected: { role: MemberRole.INVITED } });
  } catch (err) {
    if (reason(err) === "CHANGED_ELSEWHERE") throw new Error(inRoom(roomId, t("alreadyJoined")));
    unlessLeft(err);
  }
}

/** renderInvitation lets the user accept or decline an invitation. */
export function renderInvitation(room: Room) {
  const answer = (call: () => Promise<unknown>) => (e: Event) => showProgress(e.target as Node, call());
  const join = answer(() => operation().rooms.joinRoom({ room: { case: "roomId", value: room.id } }));
  const decline = answer(() => declineInvitation(room));

  const text = room.inviter ? t("invitedBy", { name: nameText(room.inviter) }) : t("youAreInvited");
  return html`<div class="vacant" part="notice">${icon("thread")}<b dir="auto">${title(room)}</b><p>${text}</p>
    <div>
      <button type="button" class="button" @click=${decline}>${t("decline")}</button>
      <button type="button" class="button primary" @click=${join}>${t("join")}</button>
    </div></div>`;
}
