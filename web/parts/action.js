// Buttons that change the cluster. They ask first where something ends or cannot be undone.
import { post } from "../core/api.js";
import { h } from "../core/dom.js";
import { session } from "../core/session.js";
import { openDialog } from "./dialog.js";
import { notify } from "./notice.js";

/**
 * @typedef {object} Action
 * @property {string} label What the button says.
 * @property {string} right
 * @property {string} path Where the request goes.
 * @property {string} done What to say afterwards.
 * @property {string} question The heading of the dialog that asks for confirmation.
 * @property {string} effect What will happen.
 * @property {boolean} [isDangerous]
 * @property {boolean} [isQuiet] The button is one of many in a list.
 * @property {boolean} [isHarmless] Nothing needs a confirmation.
 * @property {{rights?: string[]} | null} [object] To what the right must apply.
 * @property {import("./dialog.js").Input & {name: string}} [input] A value that the user chooses.
 * @property {object} [body] The fields of the request, apart from `input`.
 * @property {number} [revision] The object must still be as the dialog describes it.
 * @property {() => Promise<Content>} [preview] Says more about the effect.
 */

/** @param {Action} action @param {import("../core/page.js").Page} page */
export function actionButton(action, page) {
  const isAllowed = session.can(action.right, action.object);
  return h(
    "button",
    {
      key: action.label,
      type: "button",
      class: [action.isDangerous ? "danger" : "", action.isQuiet ? "quiet" : ""].join(" ").trim(),
      "aria-disabled": isAllowed ? null : "true",
      title: isAllowed ? null : `You lack the permission “${action.right}”.`,
      onclick: () => (isAllowed ? begin(action, page) : refuse(action)),
    },
    action.label,
  );
}

/** @param {Action} action @param {import("../core/page.js").Page} page */
function begin(action, page) {
  const { input } = action;
  const run = async (/** @type {string} */ value) => {
    const body = input
      ? { ...action.body, [input.name]: input.type === "number" ? Number(value) : value }
      : action.body;
    await post(action.path, body && JSON.stringify(body), undefined, action.revision);
    notify(action.done);
    page.refresh();
  };
  const confirmation = {
    title: action.question,
    text: action.effect,
    button: action.label,
    isDangerous: action.isDangerous,
    input,
    preview: action.preview,
    run,
  };
  if (!action.isHarmless) {
    openDialog(confirmation);
    return;
  }
  // If it fails, the dialog says why, and offers to try again.
  run("").catch((error) =>
    openDialog({ ...confirmation, title: "The action failed", text: error.message }),
  );
}

/** @param {Action} action */
function refuse(action) {
  openDialog({
    title: `You may not ${action.label.toLowerCase()} this`,
    text: `You lack the permission “${action.right}”. An administrator can grant it: cluster rights --help.`,
  });
}
