// This file has the dialogs that impose and lift a mute or a ban. A ban everywhere
// is a deactivated account.
import { AccountKind, MemberRole, RestrictionKind, RoomKind, type Restriction } from "chat-client";
import type { AdminClient } from "chat-client/admin";
import { unlessGone } from "../core/errors.ts";
import { formatDuration, t, type Strings } from "../core/locale.ts";
import { isolate } from "../core/person.ts";
import { session } from "../core/session.ts";
import type { Field } from "../widgets/dialog.ts";
import { showProgress } from "../widgets/progress.ts";
import { readAll } from "./loader.ts";
import { findAccount } from "./names.ts";
import { formatTimestamp } from "./parts.ts";
import { plannedItem, Refusal, unlessOldNode, type Plan, type Values } from "./plan.ts";
import { planRole } from "./role.ts";
import type { AdminSelection, Change, View } from "./section.ts";

const { MUTE, BAN } = RestrictionKind;

/** Target identifies a restriction. Its roomId is empty if it applies everywhere. */
type Target = Pick<Restriction, "user" | "kind" | "roomId">;

/** Offer is a restriction that a menu offers. Without a room, it applies everywhere. */
interface Offer extends Omit<Target, "roomId"> {
  room?: AdminSelection["room"];

  /** The user's role in the operator's list. */
  seen?: MemberRole;
}

const hour = 3600;
const day = 24 * hour;
const durations = [600, hour, day, 7 * day, 30 * day];
const maxAges = [hour, day, 7 * day];

export const describeEnd = ({ endTime }: Partial<Restriction>) =>
  endTime ? t("adminUntil", { time: formatTimestamp(endTime) }) : t("adminUntilLifted");

export const warnOfOwnAccount = (user: string) => user === session.user && t("adminOwnAccount");

/** describeLogout says what the end of all sessions means for an account. */
export function describeLogout(kind?: AccountKind) {
  if (kind === AccountKind.BOT) return t("adminEndsBot");
  return t(kind === AccountKind.GUEST ? "adminEndsGuest" : "adminEndsPerson");
}

/** restrictItem returns the menu item that mutes or bans a user. */
export function restrictItem(view: View, offer: Offer, reload: () => void) {
  const { user, kind } = offer;
  const isBan = kind === BAN;
  const room = isBan && offer.room?.kind === RoomKind.DIRECT ? undefined : offer.room;

  const select = (name: string, label: string, options: [unknown, string][], value: unknown): Field => ({
    name,
    label,
    type: "select",
    options: options.map(([value, text]) => [String(value), text]),
    value: String(value),
  });
  const inSeconds = (all: number[], format: (duration: string) => string) =>
    all.map((seconds): [number, string] => [seconds, format(formatDuration(seconds))]);

  const places: [string, string][] = [
    [room?.id ?? "", t("adminOnlyInRoom", { room: isolate(room?.name || t("adminDirectRoom")) })],
    ["", t(isBan ? "adminEverywhereBan" : "adminEverywhere")],
  ];
  const ages = inSeconds(maxAges, (duration) => t("adminDeleteSince", { duration }));
  const fields = [
    ...(room ? [select("roomId", t("adminWhere"), places, room.id)] : []),
    select(
      "duration",
      t("adminDuration"),
      [...inSeconds(durations, String), [0, t("adminWithoutEnd")]],
      isBan ? 0 : hour,
    ),
    { name: "reason", label: t("adminReason"), hint: t("adminReasonHint") },
    {
      ...select(
        "maxAge",
        t(room ? "adminDeleteRecent" : "adminDeleteAllRecent"),
        [[0, t("adminDeleteNothing")], ...ages],
        0,
      ),
      hint: t("adminDeleteRecentHint"),
    },
  ];

  let action = t("adminMute");
  if (isBan) action = t(room ? "adminBan" : "adminDisable");
  const plan = ({ roomId = "" }: Values) => planRestriction(view, { user, kind, roomId }, offer.seen);
  return plannedItem(view, user, { action, fields, danger: isBan, dependsOn: ["roomId"], plan, reload });
}

async function planRestriction(view: View, target: Target, seen?: MemberRole): Promise<Plan> {
  const { user, kind, roomId } = target;
  const ban = kind === BAN ? await planBan(view, target, seen) : undefined;
  const old = await findRestriction(view, target);

  const run: Change = async (values, admin) => {
    const { reason } = values;
    const seconds = BigInt(values.duration);

    // A plain ban needs no new feature level, so it does not end a rollback.
    if (ban && !seconds && !reason) await ban.run(values, admin);
    else await admin.restrict({ ...target, everywhere: !roomId, duration: { seconds }, reason });

    if (Number(values.maxAge)) await deleteRecent(view, admin, user, roomId, BigInt(values.maxAge));
    // A report does not show the result.
    void showProgress(view, Promise.resolve(), t(ban ? "adminIsBanned" : "adminIsMuted", { name: isolate(user) }));
  };
  const replaces = old && t(ban ? "adminBanReplaces" : "adminMuteReplaces", { end: describeEnd(old) });
  return { text: [...(ban?.text ?? [t("adminMuteText")]), replaces], isUnchecked: true, run };
}

/** planBan plans a ban that has neither an end nor a reason. */
async function planBan(view: View, { user, roomId }: Target, seen?: MemberRole): Promise<Plan> {
  if (roomId) return planRole(view, { roomId, user, role: MemberRole.BANNED }, seen, t("adminBanText"));

  const account = await findAccount(view, user);
  if (!account) throw new Refusal(t("adminAccountIsGone"));
  return {
    text: [`${t("adminDisableText")} ${describeLogout(account.kind)}`, warnOfOwnAccount(user)],
    run: (_, admin) => admin.updateAccount({ user, disabled: true }),
  };
}

/** findRestriction returns null if there is none, and undefined if the node is too old to tell. */
async function findRestriction(view: View, { user, kind, roomId }: Target) {
  // The restrictions that apply everywhere come first.
  const page = await view.admin.listRestrictions({ user, roomId, pageSize: 2 }).catch(unlessOldNode);
  return page && (page.restrictions.find((r) => r.kind === kind && r.roomId === roomId) ?? null);
}

/** deleteRecent deletes a user's recent messages in a room, or without one in all rooms. */
async function deleteRecent(view: View, admin: AdminClient, user: string, roomId: string, seconds: bigint) {
  const rooms = roomId
    ? [{ id: roomId }]
    : readAll((page) => view.admin.listRooms({ ...page, user }).then((r) => [r.rooms, r.nextPageToken]));
  for await (const { id } of rooms) {
    await admin.deleteMessages({ roomId: id, user, maxAge: { seconds } }).catch(unlessGone);
  }
}

/** liftItem returns the menu item that ends a mute or a ban. */
export function liftItem(view: View, { user, kind, roomId }: Target, reload: () => void) {
  const target = { user, kind, roomId };
  let keys: (keyof Strings)[] = ["adminUnmute", "adminUnmuteText"];
  if (kind !== MUTE) keys = roomId ? ["membersUnban", "adminUnbanText"] : ["adminEnable", "adminEnableText"];
  const [action, about] = keys.map((key) => t(key));

  async function plan(): Promise<Plan> {
    const current = await findRestriction(view, target);
    if (current === null) throw new Refusal(t("adminRestrictionEnded"));

    const isPlainBan = kind === BAN && !current?.createTime;
    const run: Change = (_, admin) => {
      if (!isPlainBan) return admin.restrict({ ...target, everywhere: !roomId, lift: true });
      if (!roomId) return admin.updateAccount({ user, disabled: false });
      return admin.setRole({
        roomId,
        user,
        role: MemberRole.NONE,
        endBan: true,
        expected: { role: MemberRole.BANNED },
      });
    };

    const end = current && t("adminRestrictionIs", { end: describeEnd(current) });
    const reason = current?.reason && t("adminLiftedReason", { reason: isolate(current.reason) });
    return { text: [about, end, reason], isUnchecked: true, run };
  }
  return plannedItem(view, user, { action, plan, reload });
}
