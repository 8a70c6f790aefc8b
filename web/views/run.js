// Submits a job: the same file as for `cluster submit`.
import { ApiError, post } from "../core/api.js";
import { h } from "../core/dom.js";
import { go, to } from "../core/router.js";
import { session } from "../core/session.js";
import { adviceFor, callout, heading } from "../parts/basics.js";
import { notify } from "../parts/notice.js";

const EXAMPLE = `name = "hello"
kind = "batch"            # or "service", which is kept running
instances = 2
shell = "echo hello from task $CLUSTER_INDEX; sleep 5"
cpus = 0.1
mem = 32                  # MB
`;

/** @param {import("../core/page.js").Page} page @returns {View} */
export function runView(page) {
  let text = EXAMPLE;
  let isSending = false;
  /** @type {ApiError | null} */
  let error = null;

  const send = async (/** @type {Event} */ event) => {
    event.preventDefault();
    if (isSending) return;
    isSending = true;
    error = null;
    page.redraw();
    try {
      const type = text.trimStart().startsWith("{") ? "application/json" : "application/toml";
      const { id, schedule } = await post("jobs", text, type);
      notify(schedule ? `Schedule ${schedule} is stored.` : `Job ${id} is submitted.`);
      go(schedule ? to`schedules` : to`jobs/${id}`);
    } catch (caught) {
      error = caught instanceof ApiError ? caught : new ApiError(0, String(caught));
      isSending = false;
      page.redraw();
    }
  };

  const load = async (/** @type {Event} */ event) => {
    const file = /** @type {HTMLInputElement} */ (event.target).files?.[0];
    if (!file) return;
    text = await file.text();
    page.redraw();
  };

  return {
    title: () => "Run a job",
    render: () => [
      heading({ above: h("a", { href: to`jobs` }, "Jobs"), title: "Run a job" }),
      session.can("run")
        ? null
        : callout(
            "wait",
            h("p", null, "You lack the permission “run”, so the cluster will reject the job."),
          ),
      h(
        "form",
        { class: "card", onsubmit: send },
        h("label", { for: "job" }, "Job file (TOML or JSON, as for “cluster submit”)"),
        h("textarea", {
          id: "job",
          rows: "16",
          spellcheck: "false",
          value: text,
          "aria-describedby": error ? "job-error" : null,
          oninput: (/** @type {Event} */ event) => {
            text = /** @type {HTMLTextAreaElement} */ (event.target).value;
          },
        }),
        error
          ? h(
              "div",
              { id: "job-error", class: "callout bad", role: "alert" },
              h("p", null, error.message),
              adviceFor(error),
            )
          : null,
        h(
          "div",
          { class: "buttons" },
          h(
            "label",
            { class: "file" },
            "Load a file: ",
            h("input", { type: "file", accept: ".toml,.json", onchange: load }),
          ),
          h(
            "button",
            { type: "submit", class: "primary", "aria-disabled": isSending ? "true" : null },
            isSending ? "Submitting …" : "Run",
          ),
        ),
      ),
    ],
  };
}
