// This file has the dialog for a change whose effect depends on the state of the
// cluster. The node says what the change would do, and then checks that it does
// no more than that.
import { reason, type Expectation } from "chat-client";
import type { AdminClient } from "chat-client/admin";
import { html } from "lit";
import { t, type Strings } from "../core/locale.ts";
import { session } from "../core/session.ts";
import { ask, type Question } from "../widgets/dialog.ts";
import { afterDialog, askToChange, type Change, type View } from "./section.ts";

export type Values = Record<string, any>;

/** Plan is what a change would do now. */
export interface Plan {
  /** The paragraphs that the operator must have seen before run is called. */
  text: (string | false | null | undefined)[];
  run: Change;
  danger?: boolean;

  /**
   * Set if the request cannot have an expectation. The plan is then made again
   * just before it runs.
   */
  isUnchecked?: boolean;
}

/** PlannedChange is a dialog whose text comes from the current state. */
export interface PlannedChange extends Omit<Question, "text"> {
  /** plan throws a Refusal if the change is impossible, or makes no sense any more. */
  plan(values: Values): Promise<Plan>;

  /** The names of the fields whose values plan reads. */
  dependsOn?: string[];

  /** reload shows the current state behind the dialog. */
  reload(): void;
}

/** Refusal says why nothing was changed, and what the operator can do. */
export class Refusal extends Error {
  constructor(...sentences: string[]) {
    super([t("adminNothingChanged"), ...sentences].join(" "));
  }
}

/** The usual texts for these reasons are meant for users, who should ask an admin. */
const refusals: Record<string, keyof Strings> = {
  LEGAL_HOLD: "adminHeld",
  NO_SUCH_ROOM: "adminRoomIsGone",
  UNIMPLEMENTED: "adminUpgradeNeeded",
  UPGRADE_NEEDED: "adminUpgradeNeeded",
};

const toRefusal = (err: unknown) => (reason(err) in refusals ? new Refusal(t(refusals[reason(err)])) : err);

/** unlessOldNode throws the error of a call, unless the node lacks its method. */
export function unlessOldNode(err: unknown): undefined {
  if (reason(err) !== "UNIMPLEMENTED") throw err;
}

type PreviewedChange = NonNullable<Parameters<AdminClient["previewChange"]>[0]["change"]>;

/** preview returns undefined during an upgrade, if the node has no previews yet. */
export const preview = (view: View, change: PreviewedChange) =>
  view.admin.previewChange({ change }).catch(unlessOldNode);

/** Seen is the part of an expectation that comes from a list. */
export type Seen = Partial<Pick<Expectation, "role" | "keepsVersions" | "legalHold">>;

/**
 * confirmChange shows a change's plan, and runs it after the operator has agreed.
 * If the plan then says something new, because of a field or because of somebody
 * else's change, the operator is asked again, and keeps what was typed.
 */
export async function confirmChange(view: View, change: PlannedChange) {
  const { fields = [], dependsOn = [], reload } = change;
  const { mirror } = session;
  const subjectOf = (values: Values) => JSON.stringify(dependsOn.map((name) => values[name] || ""));

  function open(first: Plan, typed: Values, note = "") {
    if (!view.isConnected || session.mirror !== mirror) return;

    const shown = first.text.filter((paragraph) => !!paragraph);
    const isShown = ({ text }: Plan) => text.every((paragraph) => !paragraph || shown.includes(paragraph));
    let plan = first;
    let subject = subjectOf(typed);
    let mayHaveRun = false; // A retry must not take its own effect for somebody else's.

    // In a new dialog, the second click of a double click confirms nothing.
    const askAgain = (next: Plan, values: Values, key: keyof Strings) => {
      if (dialog.open) afterDialog(view, () => open(next, values, t(key)));
    };

    async function submit(values: Values, admin: AdminClient) {
      const isOtherSubject = subjectOf(values) !== subject;
      if (isOtherSubject || (plan.isUnchecked && !mayHaveRun)) {
        const next = await change.plan(values);
        if (!isShown(next)) return askAgain(next, values, isOtherSubject ? "adminCheckEffects" : "changedMeanwhile");
        plan = next;
        subject = subjectOf(values);
      }

      try {
        await plan.run(values, admin);
      } catch (err) {
        if (reason(err) === "CHANGED_ELSEWHERE") return askAgain(await change.plan(values), values, "changedMeanwhile");
        if (reason(err) === "LEGAL_HOLD") await change.plan(values); // which names the room
        mayHaveRun = true;
        throw err;
      }
    }

    const paragraphs = html`${note && html`<p><b>${note}</b></p>`}${shown.map((p) => html`<p>${p}</p>`)}`;
    const question = {
      ...change,
      text: (note || shown.length > 0) && paragraphs,
      fields: fields.map((field) => ({ ...field, value: typed[field.name] })),
      danger: change.danger || first.danger,
    };
    const dialog = askToChange(view, question, (values, admin) =>
      submit(values, admin)
        .catch((err) => Promise.reject(toRefusal(err)))
        .finally(reload),
    );
    dialog.ariaDescription = [note, ...shown].join(" ").trim();
  }

  const defaults = Object.fromEntries(fields.map(({ name, value = "" }) => [name, value]));
  try {
    open(await change.plan(defaults), defaults);
  } catch (err) {
    reload();
    const refusal = toRefusal(err);
    if (!(refusal instanceof Refusal)) throw err;
    if (view.isConnected) ask(view, { title: change.title, text: refusal.message });
  }
}

/** plannedItem returns the menu item for a change of the object with a name. */
export const plannedItem = (
  view: View,
  name: string,
  change: Omit<PlannedChange, "title"> & { action: string },
  label = change.action,
) => ({
  label: `${label}…`,
  danger: change.danger,
  run: () => confirmChange(view, { ...change, title: t("adminActionOn", { action: label, name }) }),
});
