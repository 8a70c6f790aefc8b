// Shows when the tasks of a batch waited and ran, as bars on a common scale of time, by stage.
import { h } from "../core/dom.js";
import { clockText, count, dayText, duration, minuteText } from "../core/format.js";
import { groupBy } from "../core/group.js";
import { to } from "../core/router.js";
import { whenLoaded } from "./basics.js";

const FIELDS = "id,framework,state,exit,stage,index,attempt,input,launched,updated";
const LATEST = 500;
const LONGEST = 100;
const ENDS = ["finished", "failed", "killed", "lost", "error", "dropped"];

/** @typedef {Pick<TaskRow, "id" | "framework" | "state" | "exit" | "stage" | "index" | "attempt" | "input" | "launched" | "updated">} Attempt */
/** @typedef {{kind: string, begin: number, end: number, text: string, href?: string}} Bar */
/** @typedef {{stage: number, index: number, input?: string | null, bars: Bar[]}} Line */

const timeOf = (/** @type {string | null | undefined} */ at) => (at ? new Date(at).getTime() : NaN);

/**
 * When the tasks of a stage could begin, if that is known.
 * @param {Job} job @param {number} stage
 */
function readyAt(job, stage) {
  const before = job.stages?.[stage]?.after ?? [];
  const ends = (job.stages ?? []).filter(({ name }) => before.includes(name));
  return Math.max(timeOf(job.submitted), ...ends.map((one) => timeOf(one.ended_at)));
}

/**
 * One line for each task, with its attempts.
 * @param {Attempt[]} attempts @param {Job} job @param {number} now
 */
function linesOf(attempts, job, now) {
  const tasks = groupBy(attempts, ({ stage, index }) => `${stage}/${index}`);
  const lines = [...tasks.values()].map((own) => {
    own.sort((a, b) => (a.attempt ?? 0) - (b.attempt ?? 0));
    const [{ stage, index, input, attempt: first }] = own;
    /** @type {Bar[]} */
    const bars = [];
    let free = first === 1 ? readyAt(job, stage ?? 0) : NaN; // It waits from then on.
    for (const { id, framework, state, exit, attempt, launched, updated } of own) {
      const isWaiting = launched === null;
      const begin = isWaiting ? now : timeOf(launched);
      if (isWaiting) free = timeOf(updated);
      if (begin - free > 0) bars.push(barOf("waiting", "waited", free, begin));
      if (isWaiting) continue;
      free = ENDS.includes(state) ? Math.max(timeOf(updated), begin) : Math.max(now, begin);
      const what = `attempt ${attempt}: ${state}${exit ? ` with exit code ${exit}` : ""}`;
      const kind = { finished: "succeeded", killed: "stopped" }[state];
      const ended = ENDS.includes(state) ? "failed" : "running";
      bars.push({ ...barOf(kind ?? ended, what, begin, free), href: to`tasks/${framework}/${id}` });
    }
    return { stage: stage ?? 0, index: index ?? 0, input, bars };
  });
  return lines
    .filter(({ bars }) => bars.length > 0)
    .sort((a, b) => a.stage - b.stage || a.index - b.index);
}

/** @param {string} kind @param {string} what @param {number} begin @param {number} end @returns {Bar} */
const barOf = (kind, what, begin, end) => ({
  kind,
  begin,
  end,
  text: `${what}, ${duration((end - begin) / 1000)} from ${clockText(begin)}`,
});

export class Timeline {
  #page;
  #fixed;
  /** @type {import("../core/watch.js").Watch<List<Attempt>>} */
  #latest;
  /** @type {import("../core/watch.js").Watch<List<Attempt>> | null} Only for jobs with more tasks. */
  #longest = null;

  /** @param {import("../core/page.js").Page} page @param {string} job */
  constructor(page, job) {
    this.#page = page;
    this.#fixed = { job, fields: FIELDS, sort: "launched" };
    this.#latest = page.watch(this.#latestPath());
  }

  /** The query of the URL changed. */
  changed() {
    this.#latest.setPath(this.#latestPath());
    this.#longest?.setPath(this.#longestPath());
  }

  /** @param {Job} job @returns {Content} */
  render(job) {
    return whenLoaded(this.#latest, (list) => {
      const rows = new Map(list.rows.map((row) => [row.id, row]));
      if (list.matched > list.rows.length) {
        this.#longest ??= this.#page.watch(this.#longestPath());
        for (const row of this.#longest.data?.rows ?? []) rows.set(row.id, row);
      }
      const lines = linesOf([...rows.values()], job, Date.now());
      if (lines.length === 0)
        return h("p", { class: "empty" }, "No task of this job is known any more.");
      return [
        list.matched > rows.size
          ? h(
              "p",
              { class: "quiet" },
              `Shows the latest ${count(list.rows.length)} tasks and those that run longest. `,
              `${count(list.matched - rows.size)} others are left out.`,
            )
          : null,
        this.#chart(lines, job.stages ?? []),
      ];
    });
  }

  #latestPath() {
    return this.#path({ order: "desc", limit: String(LATEST) });
  }

  #longestPath() {
    return this.#path({ state: "running", limit: String(LONGEST) });
  }

  /** @param {Record<string, string>} parameters */
  #path(parameters) {
    const stage = this.#page.query.get("stage");
    return `tasks?${new URLSearchParams({ ...this.#fixed, ...(stage ? { stage } : {}), ...parameters })}`;
  }

  /** @param {Line[]} lines @param {Stage[]} stages */
  #chart(lines, stages) {
    const bars = lines.flatMap((line) => line.bars);
    const begin = Math.min(...bars.map((bar) => bar.begin));
    const whole = Math.max(1, Math.max(...bars.map((bar) => bar.end)) - begin);
    const text = (/** @type {number} */ at) =>
      whole < 20 * 3600_000 ? clockText(at) : `${dayText(at)}, ${minuteText(at)}`;
    return h(
      "div",
      { class: "timeline" },
      h(
        "div",
        { class: "times", "aria-hidden": "true" },
        [0, 0.5, 1].map((part) => h("span", null, text(begin + part * whole))),
      ),
      h(
        "ol",
        { "aria-label": "Tasks" },
        lines.map((line, i) => {
          const stage = stages[line.stage];
          const ran = line.bars.filter(({ href }) => href);
          const own = line.input ? `: ${line.input}` : stage?.instances === 1 ? "" : `.${line.index}`;
          const name = `${stage?.name ?? line.stage}${own}`;
          const seconds = ran.reduce((sum, bar) => sum + bar.end - bar.begin, 0) / 1000;
          return h(
            "li",
            {
              key: `${line.stage}/${line.index}`,
              class: i > 0 && lines[i - 1].stage !== line.stage ? "first" : null,
            },
            ran.length > 0
              ? h("a", { class: "name", href: ran[ran.length - 1].href, title: name }, name)
              : h("span", { class: "name", title: name }, name),
            h(
              "span",
              { class: "track" },
              line.bars.map(({ kind, begin: from, end, text: what, href }) =>
                h(href ? "a" : "span", {
                  class: `outcome ${kind}`,
                  href,
                  title: what,
                  "aria-label": what,
                  role: href ? null : "img",
                  tabindex: href ? "-1" : null,
                  style: { "--from": (from - begin) / whole, "--part": (end - from) / whole },
                }),
              ),
            ),
            h("small", null, ran.length > 0 ? duration(seconds) : "waits"),
          );
        }),
      ),
    );
  }
}
