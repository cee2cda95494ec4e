import { h } from "./dom.js";
import { explain } from "./errors.js";

/**
 * ask shows a dialog with a form, and returns the form. When the user submits
 * the form, ask calls run with the values by the names of their fields. If run
 * fails, the dialog says why and stays open.
 *
 * A field is { name, label, type, value, hint, options, required, maxLength }.
 * type is the type of an input element, "textarea" or "select". The options of
 * a select are [value, label] pairs.
 */
export function ask({ title, text = "", fields = [], action = "", danger = false }, run) {
  const error = h("p", { className: "error", role: "alert" });
  const cancel = h("button", { type: "button", onclick: () => dialog.close() }, action ? "Cancel" : "Close");
  const form = h(
    "form",
    {},
    h("h2", { id: "dialog-title" }, title),
    h("p", {}, text),
    ...fields.map(label),
    error,
    h(
      "div",
      { className: "buttons" },
      cancel,
      action && h("button", { className: danger ? "danger" : "primary" }, action),
    ),
  );
  const dialog = h("dialog", { onclose: () => dialog.remove() }, form);
  dialog.setAttribute("aria-labelledby", "dialog-title");
  form.onsubmit = async (e) => {
    e.preventDefault();
    const values = Object.fromEntries(fields.map(({ name }) => [name, readValue(form.elements[name])]));
    form.inert = true;
    error.textContent = "";
    try {
      await run(values);
      dialog.close();
    } catch (err) {
      error.textContent = explain(err);
    } finally {
      form.inert = false;
    }
  };
  document.body.append(dialog);
  dialog.showModal();
  return form;
}

/** showError says why an action without a form has failed. */
export const showError = (err) => ask({ title: "That did not work", text: explain(err) });

function readValue({ type, checked, value }) {
  if (type === "checkbox") return checked;
  return type === "password" ? value : value.trim();
}

function label({ label, hint = "", options = [], type = "text", value, ...props }) {
  const tag = { textarea: "textarea", select: "select" }[type] ?? "input";
  const input = h(tag, { autocomplete: "off", ...(tag === "input" && { type }) });
  input.append(...options.map(([value, text]) => h("option", { value }, text)));
  Object.assign(input, props);
  if (type === "checkbox") input.checked = !!value;
  else if (value !== undefined) input.value = value;
  const e = h("label", { className: type }, h("span", {}, label), input);
  if (hint) e.append(h("small", {}, hint));
  return e;
}
