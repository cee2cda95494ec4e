import { reason, type Expectation, type Operation } from "chat-client";
import { html } from "lit";
import { t } from "../core/locale.ts";
import { session } from "../core/session.ts";
import { ask, type Question } from "./dialog.ts";

/** Plan is what an action would do now. */
export interface Plan {
  /** The result of PreviewChange. With it, the cluster does nothing else. */
  expected?: Partial<Omit<Expectation, "$typeName">>;

  /** The same in the user's words. */
  paragraphs: (string | false | undefined)[];
}

/** Execute makes the calls of an action, and passes expected in its request. */
export type Execute = (values: Record<string, any>, op: Operation, expected: Plan["expected"]) => unknown;

/**
 * confirmPlan is ask for an action whose effect depends on the state of the
 * cluster. If that state changes while the dialog is open, the cluster rejects
 * the action, and the user is asked again with a new plan. A caller that already
 * has the first plan passes it.
 */
export async function confirmPlan(
  from: Node,
  question: Question,
  readPlan: () => Promise<Plan>,
  execute: Execute,
  first?: Plan,
) {
  const root = from.getRootNode();
  const { mirror } = session;

  function open({ expected, paragraphs }: Plan, fields = question.fields, note = "") {
    if (!root.isConnected || session.mirror !== mirror) return;

    const shown = paragraphs.filter((paragraph) => !!paragraph);
    const text = html`${note && html`<p><b>${note}</b></p>`}${shown.map((p) => html`<p>${p}</p>`)}`;
    const dialog = ask(root, { ...question, text, fields }, async (values, op) => {
      try {
        await execute(values, op, expected);
      } catch (err) {
        if (reason(err) !== "CHANGED_ELSEWHERE") throw err;
        const plan = await readPlan();
        const filled = fields?.map((field) => ({ ...field, value: values[field.name] }));
        if (dialog.open) setTimeout(() => open(plan, filled, t("changedMeanwhile")));
      }
    });
    dialog.ariaDescription = [note, ...shown].join(" ").trim();
  }

  open(first ?? (await readPlan()));
}
