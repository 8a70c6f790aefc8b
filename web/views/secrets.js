// Lists, stores and removes secrets. No request returns a value.
import { base64, path, post } from "../core/api.js";
import { h } from "../core/dom.js";
import { size } from "../core/format.js";
import { actionButton } from "../parts/action.js";
import { callout, heading, section, since, whenLoaded } from "../parts/basics.js";
import { openDialog } from "../parts/dialog.js";
import { notify } from "../parts/notice.js";
import { TableSearch } from "../parts/plain_table.js";

/** @typedef {{name: string, size: number, set_at: number, set_by: string}} Secret */
/** @typedef {import("../core/page.js").Page} Page */

/** @param {string} name */
async function usersOf(name) {
  /** @type {string[]} */
  const jobs = await post("calls/jobs_using_secret", JSON.stringify({ name })).catch(() => []);
  return jobs.length > 0 ? callout("wait", `These jobs use it: ${jobs.join(", ")}`) : null;
}

/** @param {Page} page @returns {import("../parts/plain_table.js").PlainColumn<Secret>[]} */
const columnsOf = (page) => [
  { label: "Secret", cell: ({ name }) => name },
  { label: "Size", style: "number", cell: (secret) => size(secret.size) },
  { label: "Set by", style: "wide", cell: (secret) => secret.set_by },
  { label: "Age", style: "number", cell: (secret) => since(new Date(secret.set_at).toISOString()) },
  {
    label: "Actions",
    cell: ({ name }) =>
      actionButton(
        {
          label: "Remove",
          right: "secrets",
          path: path`secrets/${name}/remove`,
          question: `Remove ${name}?`,
          effect: "Running tasks keep its value, but cannot start again.",
          done: `${name} is removed.`,
          preview: () => usersOf(name),
          isDangerous: true,
          isQuiet: true,
        },
        page,
      ),
  },
];

/** @param {HTMLFormElement} form @param {Secret[]} known @param {Page} page */
function store(form, known, page) {
  const name = form.querySelector("input")?.value.trim() ?? "";
  const value = base64(new TextEncoder().encode(form.querySelector("textarea")?.value));
  const exists = known.some((secret) => secret.name === name);
  const button = exists ? "Replace" : "Store";
  openDialog({
    title: `${button} ${name}?`,
    text: exists ? "The present value cannot be restored." : "The value is not shown again.",
    button,
    isDangerous: exists,
    preview: exists ? () => usersOf(name) : undefined,
    async run() {
      await post(path`secrets/${name}`, JSON.stringify({ value }));
      form.reset();
      notify(`${name} is stored.`);
      page.refresh();
    },
  });
}

/** @param {Secret[]} known @param {Page} page */
function formOf(known, page) {
  // The master would reject the value, but only after it has passed the network.
  if (!window.isSecureContext) return h("p", null, "This needs HTTPS. Use “cluster secrets set”.");
  const field = (/** @type {string} */ tag, /** @type {string} */ id, /** @type {string} */ label) =>
    h(
      "div",
      { class: "field" },
      h("label", { for: id }, label),
      h(tag, { id, required: true, autocomplete: "off", spellcheck: "false" }),
    );
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    store(/** @type {HTMLFormElement} */ (event.target), known, page);
  };
  return h(
    "form",
    { class: "secret", onsubmit },
    field("input", "secret-name", "Name"),
    field("textarea", "secret-value", "Value"),
    h("p", null, h("button", { type: "submit", class: "primary" }, "Store")),
  );
}

/** @param {Page} page @returns {View} */
export function secretsView(page) {
  /** @type {import("../core/watch.js").Watch<Secret[]>} */
  const secrets = page.watch("secrets", 10_000);
  const search = new TableSearch(page);
  return {
    title: () => "Secrets",
    render: () => [
      heading({ title: "Secrets" }),
      whenLoaded(secrets, (rows) => [
        search.field("Search secrets"),
        h("div", null, search.table("Secrets", rows, columnsOf(page), "There is no secret yet.")),
        section("Store a secret", formOf(rows, page)),
      ]),
    ],
  };
}
