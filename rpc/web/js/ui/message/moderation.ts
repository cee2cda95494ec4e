// A moderator mutes and bans from the menu of a message, and from the list of
// members. Both use these items.
import { errorMetadata, MemberRole, reason, RestrictionKind, type Restriction, type Room } from "chat-client";
import { formatDuration, t } from "../core/locale.ts";
import { nameText } from "../core/person.ts";
import { listTerms } from "../core/restriction.ts";
import { mayModerate } from "../core/room.ts";
import { operation, session } from "../core/session.ts";
import { confirmPlan, type Execute, type Plan } from "../widgets/confirm.ts";
import type { Field } from "../widgets/dialog.ts";
import type { MenuItem } from "../widgets/menu.ts";
import { refreshLists } from "../widgets/pages.ts";
import { showProgress } from "../widgets/progress.ts";
import { planChange, roleChange, sendChange, sendSeen } from "../widgets/roomchange.ts";

const { BANNED, NONE } = MemberRole;
const { BAN } = RestrictionKind;

const minute = 60;
const hour = 3600;
const day = 86400;

/** Target is a user, with the role that the page shows for this user, if any. */
interface Target {
  name: string;
  role?: MemberRole;
}

/** restrictionItem returns the item that mutes or bans a user, if the page's user moderates the room. */
export function restrictionItem(from: Node, room: Room, target: Target, kind: RestrictionKind): MenuItem | false {
  if (!mayModerate(room) || !target.name || target.name === session.user) return false;

  const root = from.getRootNode();
  const label = `${t(kind === BAN ? "membersBan" : "membersMute")}…`;
  return { label, danger: true, run: () => askToRestrict(root, room, target, kind) };
}

function askToRestrict(root: Node, { id: roomId }: Room, { name: user, role }: Target, kind: RestrictionKind) {
  const isBan = kind === BAN;
  const ban = roleChange(roomId, user, BANNED, role);

  const readPlan = async (): Promise<Plan> => {
    // Whoever may not ban a user may not mute that user either, so both learn that before the question.
    const [plan, all] = await Promise.all([planChange(ban).catch(explainRank), listRestrictionsOf(roomId, user)]);
    const old = all.find((r) => r.kind === kind);
    const replaced = old && t("restrictionReplaces", { restriction: describeRestriction(old) });
    return { ...plan, paragraphs: isBan ? [t("banText"), ...plan.paragraphs, replaced] : [t("muteText"), replaced] };
  };

  const execute: Execute = async ({ duration, reason, maxAge }, op, expected) => {
    // A plain ban also works while a cluster is being upgraded.
    if (isBan && !Number(duration) && !reason) await sendChange(ban, op, expected);
    else await op.rooms.restrict({ roomId, user, kind, duration: { seconds: BigInt(duration) }, reason });
    refreshLists();

    if (Number(maxAge)) await op.messages.deleteMessages({ roomId, user, maxAge: { seconds: BigInt(maxAge) } });
    void showProgress(root, Promise.resolve(), t(isBan ? "banDone" : "muteDone", { name: nameText(user) }));
  };

  const title = t(isBan ? "banTitle" : "muteTitle", { name: nameText(user) });
  const action = t(isBan ? "membersBan" : "membersMute");
  return confirmPlan(root, { title, fields: createFields(isBan), action, danger: true }, readPlan, execute);
}

/** The node's rule is about roles, and is only in English. */
function explainRank(err: unknown): never {
  throw reason(err) === "NOT_ALLOWED" && !errorMetadata(err).source ? new Error(t("restrictionRank")) : err;
}

function createFields(isBan: boolean): Field[] {
  const durations = [10 * minute, hour, day, 7 * day].map((s): [string, string] => [`${s}`, formatDuration(s)]);
  const deletions = durations.map(([s, duration]): [string, string] => [s, t("restrictionDeleteSince", { duration })]);
  return [
    {
      name: "duration",
      label: t("restrictionDuration"),
      type: "select",
      options: [...durations, ["0", t("restrictionNoEnd")]],
      value: isBan ? "0" : durations[0][0],
    },
    { name: "reason", label: t("restrictionReason"), hint: t("restrictionReasonHint") },
    {
      name: "maxAge",
      label: t("restrictionDelete"),
      type: "select",
      options: [["0", t("restrictionKeep")], ...deletions],
    },
  ];
}

async function listRestrictionsOf(roomId: string, user: string): Promise<Restriction[]> {
  const page = await session.client.rooms.listRestrictions({ roomId, user }).catch(unlessOldNode);
  return page?.restrictions ?? [];
}

/** unlessOldNode throws an error, unless it comes from a node that knows no restrictions. */
export function unlessOldNode(err: unknown): undefined {
  if (reason(err) !== "UNIMPLEMENTED") throw err;
}

/** describeRestriction returns a text such as "Muted · Until 10:30 · Reason: spam". */
export const describeRestriction = (r: Restriction) =>
  [t(r.kind === BAN ? "roleBanned" : "roleMuted"), ...listTerms(r)].join(" · ");

/** liftItem returns the item that ends a mute or a ban, if the user's role allows that. */
export function liftItem(room: Room, { user, kind, restrictedBy = 0 }: Partial<Restriction>): MenuItem | false {
  if (!mayModerate(room) || room.role < restrictedBy) return false;
  if (kind === BAN)
    return { label: t("membersUnban"), run: () => sendSeen(roleChange(room.id, user!, NONE, BANNED, true)) };

  const run = () => operation().rooms.restrict({ roomId: room.id, user, kind, lift: true }).then(refreshLists);
  return { label: t("membersUnmute"), run };
}
