// All jobs.
import { h } from "../core/dom.js";
import { count } from "../core/format.js";
import { to } from "../core/router.js";
import { heading, since } from "../parts/basics.js";
import { JobHealth } from "../parts/health.js";
import { RowList } from "../parts/row_list.js";

/** @typedef {{waiting: number, launched: number, succeeded: number, failed: number}} Progress */

/**
 * Shows how far the tasks of a job or a stage are.
 * @param {Progress} progress
 */
export function progressBar({ waiting, launched, succeeded, failed }) {
  const all = waiting + launched + succeeded + failed;
  /** @type {[string, number][]} */
  const parts = [
    ["succeeded", succeeded],
    ["launched", launched],
    ["waiting", waiting],
    ["failed", failed],
  ];
  const known = parts.filter(([, number]) => number > 0);
  const text = known.map(([name, number]) => `${count(number)} ${name}`).join(", ") || "no tasks";
  return h(
    "div",
    { class: "progress" },
    h(
      "div",
      { class: "parts", role: "img", "aria-label": text },
      known.map(([name, number]) =>
        h("span", { key: name, class: name, style: { "--part": number / all } }),
      ),
    ),
    h("small", null, text),
  );
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function jobsView(page) {
  const health = new JobHealth(page);
  /** @type {RowList<JobRow>} */
  const jobs = new RowList(page, {
    path: "jobs",
    noun: "job",
    key: (job) => job.id,
    fields: ["project"],
    filter: {
      field: "state",
      choices: [
        ["active", "Active"],
        ["failed", "Failed"],
        ["succeeded", "Succeeded"],
        ["stopped", "Stopped"],
        ["skipped", "Skipped"],
      ],
    },
    empty: [
      h("p", null, "There is no job yet."),
      h("p", null, h("a", { class: "button primary", href: to`run` }, "Run a job")),
    ],
    columns: [
      {
        label: "Job",
        sort: "name",
        cell: (job) => [
          h("a", { href: to`jobs/${job.id}` }, job.name || job.id),
          h("small", null, job.id),
        ],
      },
      { label: "State", sort: "state", cell: (job) => health.badge(job) },
      { label: "Tasks", sort: "tasks", cell: progressBar },
      { label: "Kind", sort: "kind", isWide: true, cell: (job) => job.kind },
      {
        label: "Message",
        isWide: true,
        cell: (job) => h("span", { class: "clipped", title: job.message }, job.message),
      },
      {
        label: "Age",
        sort: "submitted",
        isNumber: true,
        isWide: true,
        cell: (job) => since(job.submitted),
      },
    ],
  });
  return {
    title: () => "Jobs",
    render() {
      health.follow(jobs.rows);
      const actions = h("a", { class: "button primary", href: to`run` }, "Run a job");
      return [heading({ title: "Jobs", actions }), jobs.render()];
    },
    changed: () => jobs.changed(),
  };
}
