// Modal dialogs: they ask for confirmation or for one value, or only inform.
import { ApiError } from "../core/api.js";
import { h, render } from "../core/dom.js";
import { adviceFor } from "./basics.js";

/**
 * @typedef {object} Input
 * @property {string} label
 * @property {string} value The value at first.
 * @property {string} [type] "number"; text otherwise.
 * @property {string} [step] "any" for numbers that need not be whole.
 * @property {{value: string, text: string}[]} [choices] The user must pick one of these.
 */
/**
 * @typedef {object} DialogOptions
 * @property {string} title
 * @property {string} text
 * @property {string} [button]
 * @property {boolean} [isDangerous]
 * @property {Input} [input]
 * @property {() => Promise<Content>} [preview] Shows more as soon as it is known.
 * @property {(value: string) => Promise<void>} [run] Without it, the dialog only informs.
 */

/** @param {Input} input @param {(value: string) => void} changed */
function inputOf({ label, value, type, step, choices }, changed) {
  const common = { id: "dialog-input", autofocus: true, required: true };
  const report = (/** @type {Event} */ event) => changed(/** @type {HTMLInputElement} */ (event.target).value);
  return [
    h("label", { for: "dialog-input" }, label),
    choices
      ? h(
          "select",
          { ...common, onchange: report },
          [{ value: "", text: "Choose…" }, ...choices].map((one) => h("option", { value: one.value }, one.text)),
        )
      : h("input", {
          ...common,
          value,
          type: type ?? "text",
          step: step ?? null,
          min: type === "number" ? "0" : null,
          oninput: report,
        }),
  ];
}

/** @param {DialogOptions} options */
export function openDialog({ title, text, button, isDangerous, input, preview, run }) {
  const dialog = document.createElement("dialog");
  dialog.setAttribute("aria-labelledby", "dialog-title");
  /** @type {ApiError | null} */
  let error = null;
  let isRunning = false;
  let value = input?.value ?? "";
  /** @type {Content} */
  let more = null;

  const submit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    if (isRunning || !run) return;
    isRunning = true;
    draw();
    try {
      await run(value);
      dialog.close();
    } catch (caught) {
      error = caught instanceof ApiError ? caught : new ApiError(0, String(caught));
      isRunning = false;
      draw();
    }
  };
  const draw = () =>
    render(dialog, [
      h(
        "form",
        { onsubmit: submit },
        h("h2", { id: "dialog-title" }, title),
        h("p", null, text),
        more,
        input
          ? inputOf({ ...input, value }, (next) => {
              value = next;
            })
          : null,
        error
          ? h(
              "div",
              { class: "callout bad", role: "alert" },
              h("p", null, error.message),
              adviceFor(error),
            )
          : null,
        h(
          "div",
          { class: "buttons" },
          h(
            "button",
            { type: "button", autofocus: !input, onclick: () => dialog.close() },
            run ? "Cancel" : "Close",
          ),
          run
            ? h(
                "button",
                {
                  type: "submit",
                  class: isDangerous ? "danger solid" : "primary",
                  "aria-disabled": isRunning ? "true" : null,
                },
                button ?? "OK",
              )
            : null,
        ),
      ),
    ]);
  dialog.addEventListener("close", () => dialog.remove());
  draw();
  document.body.append(dialog);
  dialog.showModal();
  void preview?.().then((content) => {
    more = content;
    if (dialog.open) draw();
  });
  return dialog;
}
