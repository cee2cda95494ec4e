// The node works out what a change of a room would do, and the state does no more
// than the user has confirmed. This file only puts the consequences into words.
import { reason, type Client, type Consequences, type MemberRole, type Operation } from "chat-client";
import { formatDuration, formatList, t } from "../core/locale.ts";
import { loadNames, nameText } from "../core/person.ts";
import { operation, session } from "../core/session.ts";
import { confirmPlan, type Execute, type Plan } from "./confirm.ts";
import type { Question } from "./dialog.ts";
import { refreshLists } from "./pages.ts";

type PreviewRequest = Parameters<Client["rooms"]["previewChange"]>[0];

/** RoomChange is a request of RoomService that has a preview, with the name of its method. */
export type RoomChange = Extract<PreviewRequest["change"], { value: object }>;

/** Description says in paragraphs what a change does, besides its consequences. */
export type Description = (consequences: Partial<Consequences>) => Plan["paragraphs"];

/** roleChange returns the change of a role. seen is the role that the page has shown. */
export const roleChange = (roomId: string, user: string, role: MemberRole, seen?: MemberRole, endBan = false) =>
  ({ case: "setRole", value: { roomId, user, role, endBan, expected: { role: seen } } }) satisfies RoomChange;

/**
 * planChange asks a node what a change would do. A node of an earlier release
 * cannot say that, so warning then names the worst case.
 */
export async function planChange(
  change: RoomChange,
  describe?: Description,
  warning = "",
  { rooms }: Pick<Client, "rooms"> = session.client,
): Promise<Plan> {
  try {
    const { expected, invitedUsers } = await rooms.previewChange({ change });
    const consequences: Partial<Consequences> = expected?.consequences ?? {};
    await loadNames([consequences.newOwner ?? "", ...invitedUsers]);
    return {
      expected,
      paragraphs: [...describeConsequences(consequences, invitedUsers), ...(describe?.(consequences) ?? [])],
    };
  } catch (err) {
    if (reason(err) !== "UNIMPLEMENTED") throw toChangeError(change, err);
    return { expected: change.value.expected as Plan["expected"], paragraphs: [warning, ...(describe?.({}) ?? [])] };
  }
}

function describeConsequences(c: Partial<Consequences>, invited: string[]): Plan["paragraphs"] {
  const unnamed = (c.endedInvitations ?? 0) - invited.length;
  const names = [...invited.map(nameText), ...(unnamed > 0 ? [t("others", { count: unnamed })] : [])];
  return [
    c.newOwner ? t("nextOwner", { name: nameText(c.newOwner) }) : c.newOwner === "" && t("leaveNoOwner"),
    names.length > 0 && t("invitationsEnd", { names: formatList(names) }),
    c.retention && t("rulesLossText", { duration: formatDuration(Number(c.retention.seconds)) }),
    c.deletesRecord && t("recordIsDeleted"),
  ];
}

/** toChangeError says whose role is not the one that a list has shown. */
function toChangeError(change: RoomChange, err: unknown): unknown {
  if (change.case !== "setRole" || reason(err) !== "CHANGED_ELSEWHERE") return err;
  refreshLists();
  return new Error(t("roleHasChanged", { name: nameText(change.value.user!) }));
}

/** sendChange makes a change, unless it would do more than expected. */
export async function sendChange(change: RoomChange, op: Operation, expected: Plan["expected"]) {
  await op.rooms[change.case]({ ...change.value, expected } as never);
  refreshLists(); // a large room has no events for the changes of its members
}

/** sendSeen is sendChange for a change that has no consequences, such as an invitation. */
export const sendSeen = (change: RoomChange, op = operation()) =>
  sendChange(change, op, (change.value.expected as Plan["expected"]) ?? {}).catch((err) => {
    throw toChangeError(change, err);
  });

/**
 * applyChange makes an everyday change at once, but asks first if it has
 * consequences. op is that of the form which has led to the change.
 */
export async function applyChange(from: Node, change: RoomChange, question: Question, op = operation(), warning = "") {
  const root = from.getRootNode();
  const readPlan = () => planChange(change, undefined, warning);
  const execute: Execute = (_, op, expected) => sendChange(change, op, expected);
  const preview = () => planChange(change, undefined, warning, op); // which ends if the user closes the form

  let plan = await preview();
  if (!plan.paragraphs.some(Boolean)) {
    try {
      return await execute({}, op, plan.expected);
    } catch (err) {
      if (reason(err) !== "CHANGED_ELSEWHERE") throw err;
      plan = await preview();
    }
  }

  // The dialog opens after that of a form has closed.
  setTimeout(() => confirmPlan(root, question, readPlan, execute, plan));
}
