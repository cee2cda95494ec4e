import { MemberRole, reason } from "chat-client";
import { t, type Strings } from "../core/locale.ts";
import { isolate } from "../core/person.ts";
import { findRoom, formatSample } from "./names.ts";
import { preview, Refusal, type Plan } from "./plan.ts";
import type { View } from "./section.ts";

const { BANNED, INVITED, READER, MEMBER, MODERATOR, OWNER } = MemberRole;

export const roleKeys: Record<number, keyof Strings> = {
  [BANNED]: "roleBanned",
  [INVITED]: "roleInvited",
  [READER]: "roleReader",
  [MEMBER]: "roleMember",
  [MODERATOR]: "roleModerator",
  [OWNER]: "roleOwner",
};

interface RoleRequest {
  roomId: string;
  user: string;
  role: MemberRole;
  endBan?: boolean;
}

/**
 * planRole plans a change of a role, and also returns the present role. seen is
 * the role in the operator's list, and about describes the usual effect.
 */
export async function planRole(
  view: View,
  request: RoleRequest,
  seen?: MemberRole,
  about?: string,
): Promise<Plan & { role?: MemberRole }> {
  const value = { ...request, expected: { role: seen } };
  const found = await preview(view, { case: "setRole", value }).catch(async (err) => {
    // The rejection of the request itself, such as that of demoting a new owner, comes first.
    if (!seen || !["CHANGED_ELSEWHERE", "INVALID"].includes(reason(err))) throw err;
    const role = (await findRoom(view, request.roomId, request.user))?.role;
    throw role === seen ? err : new Refusal(describeRole(request.user, role));
  });

  const { deletesRoom, newOwner, endedInvitations: count } = found?.expected?.consequences ?? {};
  const mayEndMembership = request.role < READER && (seen ?? MEMBER) >= READER;
  return {
    role: found?.expected?.role,
    text: [
      deletesRoom ? t("adminLastMember") : about,
      !found && mayEndMembership && t("adminUnknownEffects"),
      newOwner === "" && t("adminNoOwner"),
      !!newOwner && request.role !== OWNER && t("adminNewOwner", { name: isolate(newOwner) }),
      !!count && t("adminEndsInvitations", { users: formatSample({ names: found!.invitedUsers, count }) }),
    ],
    run: (_, admin) => admin.setRole({ ...request, expected: found?.expected ?? value.expected }),
  };
}

function describeRole(user: string, role = MemberRole.NONE) {
  const name = isolate(user);
  return role in roleKeys ? t("adminNowRole", { name, role: t(roleKeys[role]) }) : t("adminNowNoRole", { name });
}
