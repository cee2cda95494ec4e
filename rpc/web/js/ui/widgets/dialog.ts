import { reason, type Operation } from "chat-client";
import { css, html, nothing, render } from "lit";
import { adopt, frameOf } from "../core/element.ts";
import { explain, loaded } from "../core/errors.ts";
import { icon } from "../core/icons.ts";
import { loadExtras, type Extras } from "../core/extras.ts";
import { t } from "../core/locale.ts";
import { operation, session } from "../core/session.ts";

/** Field is an input of a dialog. */
export interface Field {
  name: string;
  label: string;

  /** The type of an input element, "textarea" or "select". */
  type?: string;
  value?: string | boolean;
  hint?: string;
  required?: boolean;
  readOnly?: boolean;
  autocomplete?: string;

  /** The choices of a select, as pairs of a value and a label. */
  options?: [string, string][];
}

/** Question is the content of a dialog. */
export interface Question {
  title: string;

  /** A text or a template above the fields. */
  text?: unknown;
  fields?: Field[];

  /** The label of the button that submits. Without it, the dialog informs. */
  action?: string;
  danger?: boolean;
}

/** Submit receives the values of a dialog, and the operation for its calls. */
export type Submit = (values: Record<string, any>, op: Operation) => unknown;

/** The milliseconds after which a dialog says that it is waiting. */
const waitingDelay = 2000;

const blank = /^[\s\p{Default_Ignorable_Code_Point}]*$/u;

const styles = css`
  .dialog {
    width: 420px;
    max-width: calc(100% - 24px);
    max-height: calc(var(--visible-height) - 24px);
    padding: 20px 20px 0;
    inset-block: var(--visible-top) calc(100% - var(--visible-top) - var(--visible-height));
    overscroll-behavior: contain;
    scroll-padding-block: 20px 80px;
    border: 1px solid var(--line);
    border-radius: calc(var(--radius) * 2);
    background: var(--paper);
    color: inherit;
    box-shadow: var(--shadow);
  }
  .dialog::backdrop {
    background: #0006;
  }
  .dialog form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 14px;
    overflow-wrap: anywhere;
  }
  .dialog h2 {
    font-size: 1.13em;
  }
  .dialog .about,
  .dialog small {
    color: var(--soft);
    font-weight: 400;
  }
  .dialog .about > p + p {
    margin-block-start: 8px;
  }
  .dialog .error,
  .dialog .status {
    width: 100%;
  }
  .dialog .status {
    color: var(--soft);
  }
  .dialog :is(.error, .status):empty {
    position: absolute;
  }
  .dialog .field[readonly] {
    background: var(--side);
    color: var(--soft);
  }
  .dialog .field {
    font-weight: 400;
  }
  .dialog select {
    padding-inline-end: 34px;
    appearance: none;
    text-overflow: ellipsis;
  }
  .dialog .select :is(select, svg) {
    grid-area: 2 / 1;
  }
  .dialog .select svg {
    place-self: center end;
    margin-inline-end: 8px;
    color: var(--soft);
    pointer-events: none;
  }
  .dialog textarea {
    resize: vertical;
  }
  .dialog label {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 4px;
    font-weight: 500;
  }
  .dialog .checkbox {
    grid-template-columns: auto 1fr;
    align-items: center;
    gap: 0 9px;
    font-weight: 400;
  }
  .dialog .checkbox input {
    order: -1;
    width: 17px;
    height: 17px;
    margin: 0;
    accent-color: var(--accent);
  }
  .dialog .checkbox small {
    grid-column: 2;
  }
  .dialog footer {
    position: sticky;
    bottom: 0;
    display: flex;
    flex-wrap: wrap;
    justify-content: flex-end;
    gap: 8px;
    margin: -6px -4px 0;
    padding: 10px 4px 18px;
    background: var(--paper);
  }
  .dialog [aria-disabled="true"] {
    opacity: 0.6;
    cursor: progress;
  }
  .dialog [aria-disabled="true"]::before {
    content: "";
    display: inline-block;
    width: 0.7em;
    height: 0.7em;
    margin-inline-end: 8px;
    border: 2px solid;
    border-top-color: transparent;
    border-radius: 50%;
    animation: spin 0.8s linear infinite;
  }
  @keyframes spin {
    to {
      rotate: 1turn;
    }
  }
`;

/**
 * ask shows a dialog in the shadow root that contains from. When the user
 * submits the form, ask calls run with the values by the names of their fields:
 * a boolean for a checkbox, and a string for all others. If run fails, the
 * dialog says why and stays open.
 *
 * run makes its calls with the operation of the dialog. A retry then has the same
 * operation ID, and closing the dialog cancels the calls. If that may be too late,
 * another dialog says so.
 */
export function ask(from: Node, question: Question, run?: Submit): HTMLDialogElement {
  const { title, text, fields = [], action, danger } = question;
  const dialog = Object.assign(document.createElement("dialog"), { className: "dialog", part: "dialog" });
  const root = from.getRootNode();
  const { mirror } = session;
  dialog.ariaLabel = title;

  let op: Operation | undefined;
  let isCancelled = false;
  const hasReader = () => root.isConnected && session.state === "open" && session.mirror === mirror;
  dialog.onclose = () => {
    dialog.remove();
    isCancelled = !!op?.cancel();
    if (isCancelled && hasReader()) ask(root, { title, text: t("mayStillHappen") });
  };

  async function submit(e: SubmitEvent) {
    e.preventDefault();
    // A disabled button would lose the focus, so it is only marked as disabled.
    const button = dialog.querySelector("footer > :last-child")!;
    if (button.ariaDisabled) return;

    const form = e.target as HTMLFormElement;
    const { elements } = form;
    // To the browser, a space is a value.
    for (const input of form.querySelectorAll<HTMLInputElement>("[required]:not([type=password])"))
      if (blank.test(input.value)) input.value = "";
    if (!form.reportValidity()) return;

    const values = fields.map(({ name }) => [name, readValue(elements.namedItem(name) as HTMLInputElement)]);

    const error = dialog.querySelector("footer > .error")!;
    error.textContent = "";
    button.ariaDisabled = "true";

    const status = dialog.querySelector("footer > .status")!;
    const timer = setTimeout(() => {
      status.textContent = t(session.mirror?.state === "lost" ? "waitsForConnection" : "pleaseWait");
    }, waitingDelay);

    try {
      op ??= operation();
      await run?.(Object.fromEntries(values), op);
      op = undefined; // What run has left behind, such as a reload, may go on.
      dialog.close();
    } catch (err) {
      error.textContent = reason(err) === "UNKNOWN_OUTCOME" ? t("mayHaveHappened") : explain(err, fields);
      // The user has not waited for the result.
      const isUnseen = !dialog.open && !isCancelled && (err as Error)?.name !== "AbortError";
      if (isUnseen && hasReader()) showError(root, err);
    }
    clearTimeout(timer);
    status.textContent = "";
    button.ariaDisabled = null;
  }

  render(
    html`<form @submit=${submit}>
      <h2>${title}</h2>
      ${text ? html`<div class="about" dir="auto">${text}</div>` : nothing} ${fields.map(renderField)}
      <footer>
        <p class="error" role="alert"></p>
        <p class="status" role="status"></p>
        <button type="button" class="button" @click=${() => dialog.close()}>${t(action ? "cancel" : "close")}</button>
        ${action ? html`<button class="button ${danger ? "danger" : "primary"}">${action}</button>` : nothing}
      </footer>
    </form>`,
    dialog,
  );
  // A screen reader says the text together with the title.
  if (typeof text === "string") dialog.ariaDescription = text;

  adopt(from, styles);
  frameOf(from).append(dialog);
  dialog.showModal();
  return dialog;
}

/** showError says why an action without a form has failed. */
export const showError = (from: Node, err: unknown) => void ask(from, { title: t("failed"), text: explain(err) });

/**
 * onDemand runs a function of extras.ts, and shows an error if that module does
 * not arrive or the function fails:
 *
 *     onDemand(this, (m) => m.showSearch(this, roomId));
 */
export async function onDemand(from: Node, run: (extras: Extras) => unknown) {
  const root = from.getRootNode();
  try {
    await run(await loaded(loadExtras()));
  } catch (err) {
    showError(root, err);
  }
}

function readValue({ type, checked, value }: HTMLInputElement) {
  if (type === "checkbox") return checked;
  return type === "password" ? value : value.trim();
}

const renderField = (field: Field) =>
  html`<label class=${field.type ?? ""}>
    <span>${field.label}</span>${renderInput(field)}${field.hint ? html`<small>${field.hint}</small>` : nothing}
  </label>`;

// The attribute maxlength would cut a pasted text without a notice. The nodes
// reject a long one, and the dialog then stays open.
function renderInput(field: Field) {
  const { name, type = "text", value = "", required, readOnly, autocomplete = "off", options = [] } = field;
  switch (type) {
    case "checkbox":
      return html`<input type="checkbox" name=${name} .checked=${!!value} />`;
    case "textarea":
      return html`<textarea class="field" dir="auto" rows="3" name=${name}
        ?required=${required} ?readonly=${readOnly} .value=${value}></textarea>`;
    case "select":
      return html`<select class="field" name=${name}>
        ${options.map(([v, label]) => html`<option value=${v} ?selected=${v === value}>${label}</option>`)}
      </select>${icon("down")}`;
    default:
      return html`<input class="field" dir="auto" type=${type} name=${name} autocomplete=${autocomplete}
        ?required=${required} ?readonly=${readOnly} .value=${value} />`;
  }
}
