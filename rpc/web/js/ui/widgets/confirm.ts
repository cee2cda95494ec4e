import { reason, type Expectation, type Operation } from "chat-client";
import { html } from "lit";
import { t } from "../core/locale.ts";
import { session } from "../core/session.ts";
import { ask, type Question, type Submit } from "./dialog.ts";

/** Describe reads the cluster, and says in paragraphs what an action would do. */
export type Describe = () => Promise<(string | false | undefined)[]>;

/** newest lets a read see the changes of all users and devices. */
export const newest = { headers: { "Chat-Consistency": "linearizable" } };

/**
 * confirmAction is ask for an action whose effect depends on the state of the
 * cluster. The state can change while the dialog is open. If the description is
 * then outdated, the user is asked again, and run is not called.
 */
export async function confirmAction(from: Node, question: Question, describe: Describe, run: Submit) {
  const root = from.getRootNode();
  const { mirror } = session;
  const read = async () => (await describe()).filter((paragraph) => !!paragraph);

  function open(paragraphs: unknown[], note?: string) {
    if (!root.isConnected || session.mirror !== mirror) return;

    // A retry must not read again, because the first attempt may have taken effect.
    let isConfirmed = false;
    const text = html`${note && html`<p><b>${note}</b></p>`}${paragraphs.map((p) => html`<p>${p}</p>`)}`;
    const dialog = ask(root, { ...question, text }, async (values, op) => {
      const current = isConfirmed ? paragraphs : await read();
      isConfirmed = current.join() === paragraphs.join();
      if (isConfirmed) return run(values, op);
      if (dialog.open) setTimeout(() => open(current, t("changedMeanwhile")));
    });
    dialog.ariaDescription = [note ?? "", ...paragraphs].join(" ").trim();
  }

  open(await read());
}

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
