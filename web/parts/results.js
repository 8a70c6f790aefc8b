// The results of a batch's tasks, beside their inputs.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, countOf } from "../core/format.js";
import { whenLoaded } from "./basics.js";
import { TableSearch } from "./plain_table.js";

/** @typedef {{stage: string, index: number, input: string, result: string}} TaskResult */

const PAUSE = 60_000; // Each response has all results.

/** @param {string} base64 */
const textOf = (base64) => new TextDecoder().decode(Uint8Array.from(atob(base64), (one) => one.charCodeAt(0)));

export class Results {
  #page;
  #search;
  /** @type {import("../core/watch.js").Watch<{tasks: number, results: TaskResult[]}>} */
  #watch;
  #state;
  /** @type {WeakMap<TaskResult[], TaskResult[]>} */
  #decoded = new WeakMap();

  /** @param {import("../core/page.js").Page} page @param {Job} job */
  constructor(page, job) {
    this.#page = page;
    this.#search = new TableSearch(page);
    this.#watch = page.watch(path`jobs/${job.id}/results?allow_missing=true`, PAUSE);
    this.#state = job.state;
  }

  /** @param {Job} job */
  render({ state, stages = [] }) {
    if (state !== this.#state) this.#watch.refresh();
    this.#state = state;
    const chosen = stages[Number(this.#page.query.get("stage") ?? NaN)];
    return whenLoaded(this.#watch, ({ tasks, results }) => {
      const all = this.#decoded.get(results) ?? results.map((one) => ({ ...one, result: textOf(one.result) }));
      this.#decoded.set(results, all);
      return [
        this.#search.field("Search results"),
        this.#search.table(
          "Results",
          all.filter(({ stage }) => !chosen || stage === chosen.name),
          [
            { label: "Task", cell: ({ stage, index }) => `${stage}.${index}` },
            { label: "Input", cell: ({ input }) => h("span", { class: "clipped", title: input }, input || "–") },
            { label: "Result", cell: ({ result }) => h("pre", null, result) },
          ],
          "There is no result. A task writes one to the file $CLUSTER_RESULT.",
        ),
        h(
          "div",
          { class: "pager" },
          `Results of ${count(all.length)} of the job's ${countOf(tasks, "task")}`,
          h("button", { type: "button", class: "quiet", onclick: () => this.#watch.refresh() }, "Refresh"),
        ),
      ];
    });
  }
}
