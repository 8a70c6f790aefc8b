// Shows the fields that differ between two versions of a service, or between one and a job file.
import { ApiError, get, path } from "../core/api.js";
import { h } from "../core/dom.js";
import { openDialog } from "./dialog.js";

/** @typedef {{field: string, before: string, after: string}} SpecChange */

/** @param {SpecChange[]} changes @param {string} before @param {string} after The headings. */
export function changesTable(changes, before, after) {
  const cell = (/** @type {string} */ tag, /** @type {string} */ value) =>
    h("td", null, value ? h(tag, null, value) : h("small", null, "not set"));
  return h(
    "table",
    { class: "diff", "aria-label": "Changed fields" },
    h(
      "thead",
      null,
      h(
        "tr",
        null,
        ["Field", before, after].map((name) => h("th", { scope: "col" }, name)),
      ),
    ),
    h(
      "tbody",
      null,
      changes.map((change) =>
        h(
          "tr",
          null,
          h("th", { scope: "row" }, change.field),
          cell("del", change.before),
          cell("ins", change.after),
        ),
      ),
    ),
  );
}

/**
 * @param {string} service @param {number} from 0: the version that `target` has replaced.
 * @param {number} target @returns {Promise<Content>}
 */
export async function versionChanges(service, from, target) {
  try {
    const diff = await get(`${path`services/${service}/diff`}?from=${from}&to=${target}`);
    if (diff.changes.length === 0)
      return h("p", { class: "quiet" }, `No field differs from version ${diff.from}.`);
    const before = diff.from ? `Version ${diff.from}` : "Before";
    return changesTable(diff.changes, before, `Version ${diff.to}`);
  } catch (caught) {
    const why = caught instanceof ApiError ? caught.message : String(caught);
    return h("p", { class: "quiet" }, `The versions cannot be compared: ${why}`);
  }
}

/** @param {string} service @param {{version: number, by: string}} deployed */
export function changesButton(service, { version, by }) {
  const onclick = () =>
    openDialog({
      title: `Changes in version ${version} of ${service}`,
      text: by ? `Deployed by ${by}.` : "",
      preview: () => versionChanges(service, 0, version),
    });
  return h("button", { key: "changes", type: "button", class: "quiet", onclick }, "Changes");
}
