// Plots what a service or an agent has used against what it reserved, with deployments and failures.
import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { amount, size } from "../core/format.js";
import { untilWatched } from "../core/watch.js";
import { callout, section } from "./basics.js";
import { Chart } from "./chart.js";
import { fetchEvents } from "./event_list.js";

const REFRESH = 10_000;
const MEBIBYTE = 2 ** 20;

/** @type {[string, number][]} Names and milliseconds. */
export const RANGES = [
  ["15 minutes", 900_000],
  ["Hour", 3600_000],
  ["Day", 86_400_000],
  ["Week", 7 * 86_400_000],
];

/** @typedef {{agent: string, hostname: string, problem: string}} SkippedAgent */
/** @typedef {Record<string, number>} Point A `UsagePoint` of the API. */

/** @param {SkippedAgent} skipped */
export const skippedText = ({ agent, hostname, problem }) =>
  `Agent ${hostname} (${agent}) is left out: ${problem}`;

/** @param {string} label @param {number} chosen @param {(range: number) => void} choose */
export function rangeSelect(label, chosen, choose, ranges = RANGES) {
  return h(
    "select",
    {
      "aria-label": label,
      value: String(chosen),
      onchange: (/** @type {any} */ event) => choose(Number(event.target.value)),
    },
    ranges.map(([name, range]) => h("option", { value: String(range) }, range ? `Last ${name.toLowerCase()}` : name)),
  );
}

/** @param {number} mebibytes */
const memoryText = (mebibytes) => size(mebibytes * MEBIBYTE);

/**
 * @type {{title: string, help: string, text: (value: number) => string,
 *   used: (point: Point) => number, reserved: (point: Point) => number | null}[]}
 */
const PLOTS = [
  {
    title: "CPUs",
    help: "The average of all tasks together",
    text: amount,
    used: (point) => point.cpus,
    reserved: (point) => point.cpus_reserved,
  },
  {
    title: "Memory",
    help: "The average of all tasks together",
    text: memoryText,
    used: (point) => point.memory_bytes / MEBIBYTE,
    reserved: (point) => point.memory_reserved_bytes / MEBIBYTE,
  },
  {
    title: "Largest instance",
    help: "The peak memory of one instance, including those that were killed",
    text: memoryText,
    used: (point) => point.task_memory_peak_bytes / MEBIBYTE,
    reserved: (point) => (point.tasks ? point.memory_reserved_bytes / point.tasks / MEBIBYTE : null),
  },
];

/**
 * Deployments belong to no agent, so this finds those whose version has had tasks there.
 * @param {string} agent @param {number} since
 */
async function deploymentsOn(agent, since) {
  const [events, tasks] = await Promise.all([
    fetchEvents({ kind: "deployment_started", since, limit: 1000 }),
    get(`tasks?limit=500&agent=${encodeURIComponent(agent)}`),
  ]);
  const jobs = new Set(tasks.rows.map((/** @type {TaskRow} */ task) => task.job));
  return events.filter(({ job }) => jobs.has(job));
}

export class UsagePlots {
  #page;
  #subject;
  #charts;
  #range = RANGES[1][1];
  #abort = new AbortController();
  #error = "";
  /** @type {{since: number, until: number, step: number, points: Point[], skipped: SkippedAgent[]} | null} */
  #history = null;
  /** @type {import("./chart.js").Mark[]} */
  #marks = [];
  #isStarted = false;

  /** @param {import("../core/page.js").Page} page @param {{service?: string, agent?: string}} subject */
  constructor(page, subject) {
    this.#page = page;
    this.#subject = subject;
    this.#charts = PLOTS.slice(0, subject.service ? 3 : 2).map(() => new Chart(page));
    page.atEnd(() => this.#abort.abort());
  }

  render() {
    if (!this.#isStarted) void this.#watch(this.#range);
    const problems = [this.#error, ...(this.#history?.skipped.map(skippedText) ?? [])].filter(Boolean);
    return section(
      "Usage",
      h(
        "div",
        { class: "usage" },
        h(
          "div",
          { class: "tools" },
          rangeSelect("Time range of usage", this.#range, (range) => void this.#watch(range)),
          h(
            "ul",
            { class: "legend" },
            ["used", "reserved", "deployment", "failure"].map((name) =>
              h("li", null, h("span", { class: `key ${name}` }), name),
            ),
          ),
        ),
        problems.length > 0 ? callout("wait", problems.map((text) => h("p", null, text))) : null,
        this.#plots(),
      ),
    );
  }

  #plots() {
    if (!this.#history) return null;
    const { since, until, step, points } = this.#history;
    if (points.length === 0) return h("p", { class: "quiet" }, "No usage is recorded for this time.");
    const interval = step * 1000;
    // A young service gets the whole width.
    const first = Math.max(since, Math.min(points[0].at - interval, until - 6 * interval));
    const begins = first - (first % interval);
    const byTime = new Map(points.map((point) => [point.at, point]));
    const length = Math.floor((until - begins) / interval) + 2;
    const steps = Array.from({ length }, (_, i) => byTime.get(begins + i * interval));
    return h(
      "div",
      { class: "charts" },
      this.#charts.map((chart, i) =>
        chart.render({
          ...PLOTS[i],
          begins,
          interval,
          values: steps.map((point) => (point ? PLOTS[i].used(point) : null)),
          limits: steps.map((point) => (point ? PLOTS[i].reserved(point) : null)),
          marks: this.#marks,
        }),
      ),
    );
  }

  /** @param {number} range */
  async #watch(range) {
    this.#isStarted = true;
    this.#range = range;
    this.#abort.abort();
    this.#abort = new AbortController();
    const { signal } = this.#abort;
    while (!signal.aborted) {
      await this.#load(signal);
      this.#page.redraw();
      await new Promise((resolve) => setTimeout(resolve, Math.max(REFRESH, range / 1440)));
      await untilWatched();
    }
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const { service, agent = "" } = this.#subject;
    const until = Date.now();
    const since = until - this.#range;
    const query = new URLSearchParams([service ? ["job", service] : ["agent", agent], ["since", String(since)]]);
    try {
      const [history, ...events] = await Promise.all([
        get(`usage-history?${query}`, signal),
        fetchEvents({ ...this.#subject, since, limit: 1000 }).catch(() => []),
        service ? [] : deploymentsOn(agent, since).catch(() => []),
      ]);
      if (signal.aborted) return;
      this.#history = { ...history, since, until };
      this.#marks = events
        .flat()
        .filter(({ kind, severity }) => kind === "deployment_started" || severity === "error")
        .flatMap(({ at, last_at: last, severity, message, task, service: name }) =>
          [...new Set([at, last || at])].map((time) => ({
            at: time,
            kind: severity === "error" ? "failure" : "deployment",
            text: [task || name, message].filter(Boolean).join(": "),
          })),
        );
      this.#error = "";
    } catch (error) {
      if (!signal.aborted) this.#error = /** @type {Error} */ (error).message;
    }
  }
}
