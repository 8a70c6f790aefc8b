// Answers "why does it not work?": what prevents something from running, and what would help.
import { ApiError, get, path } from "../core/api.js";
import { h } from "../core/dom.js";
import { to } from "../core/router.js";
import { untilWatched } from "../core/watch.js";
import { adviceFor, callout } from "./basics.js";

/** @typedef {{cause?: string, summary: string, reasons: string[], changes: string[]}} Answer */

/** @type {Record<string, string>} The causes that `cluster why` names. */
const TITLES = {
  crash_loop: "It crashes repeatedly",
  out_of_memory: "It runs out of memory",
  failing_checks: "Its checks do not pass",
  agent_absent: "An agent is absent",
  waiting: "Why it is pending",
  failed: "It has failed",
  deployment_failed: "Its deployment has failed",
};

const REASONS_SHOWN = 3; // Further ones are shown on request.
const PAUSE_MIN = 5_000;
const PAUSE_MAX = 300_000;

export class Explanation {
  #page;
  #name;
  /** @type {Answer | null} */
  #answer = null;
  /** @type {ApiError | null} */
  #error = null;
  #isAsking = false;
  #cause = "";
  #isExpanded = false;
  #isDue = true;
  #timer = 0;
  #pause = 0;

  /** @param {import("../core/page.js").Page} page @param {string} name A task, a job or a service. */
  constructor(page, name) {
    this.#page = page;
    this.#name = name;
    page.atEnd(() => clearTimeout(this.#timer));
  }

  /**
   * @param {string} known The state, as far as it is known without asking.
   * @param {object} options
   * @param {string} [options.cause] The likely cause.
   * @param {"wait" | "bad"} [options.tone]
   * @param {boolean} [options.needsReasons] `known` names no cause, so the master is asked at once.
   * @param {Content} [options.evidence] The last failure, with its output.
   * @returns {Content}
   */
  render(known, { cause = "waiting", tone = "wait", needsReasons = false, evidence = null } = {}) {
    if (cause !== this.#cause) {
      this.#answer = null; // It explains an earlier problem.
      this.#isDue = true;
      this.#pause = 0;
    }
    this.#cause = cause;
    if (this.#isDue && (needsReasons || this.#isExpanded)) void this.#ask();
    const answer = this.#answer;
    const error = this.#isExpanded && this.#error;
    const isBusy = this.#isExpanded && this.#isAsking;
    const onclick = () => {
      this.#isExpanded = this.#isDue = true;
      this.#page.redraw();
    };
    return callout(
      tone,
      h("strong", null, TITLES[answer?.cause ?? ""] ?? TITLES[cause]),
      answer && this.#isExpanded
        ? detailsOf(answer)
        : [known ? h("p", null, known) : null, listOf("reasons", answer?.reasons.slice(0, REASONS_SHOWN) ?? [])],
      evidence,
      error ? [h("p", { role: "alert" }, error.message), adviceFor(error)] : null,
      h(
        "button",
        { key: "ask", type: "button", "aria-disabled": isBusy ? "true" : null, onclick },
        isBusy ? "Examining the agents …" : this.#isExpanded ? "Look again" : "What would help?",
      ),
    );
  }

  /** The master examines every agent, so the pauses grow to 1,000 times the duration of a request. */
  async #ask() {
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.#isDue = false;
    this.#error = null;
    clearTimeout(this.#timer);
    const began = performance.now();
    const cause = this.#cause;
    try {
      const answer = await get(path`why/${this.#name}`);
      if (cause === this.#cause) this.#answer = answer;
    } catch (caught) {
      this.#error = caught instanceof ApiError ? caught : new ApiError(0, String(caught));
    }
    this.#isAsking = false;
    this.#page.redraw();
    this.#pause = Math.max(PAUSE_MIN, Math.min(2 * this.#pause, (performance.now() - began) * 1000, PAUSE_MAX));
    this.#timer = window.setTimeout(async () => {
      await untilWatched();
      this.#isDue = true;
      this.#page.redraw();
    }, this.#pause);
  }
}

/** @param {Answer} answer */
const detailsOf = ({ summary, reasons, changes }) => [
  h("p", null, summary),
  listOf("reasons", reasons),
  changes.length > 0 ? h("p", null, changes.length > 1 ? "Each of these would help:" : "This would help:") : null,
  listOf("changes", changes),
];

/** @type {[RegExp, string, (name: string) => string][]} These commands only show what a page has too. */
const PAGES = [
  [/^cluster logs (?:--all )?(\S+\.\d+\.\d+)$/, "the task's page", (task) => to`tasks/jobs/${task}/output`],
  [/^cluster tasks --job (\S+)$/, "the job's page", (job) => to`jobs/${job}`],
  [/^cluster tasks$/, "Tasks", () => to`tasks`],
  [/^cluster quota show$/, "Roles", () => to`roles`],
];

/** @param {string} text It has commands between backticks. */
const withLinks = (text) =>
  text.split(/`(cluster [^`]+)`/).map((part, i) => {
    if (i % 2 === 0) return part;
    for (const [pattern, label, linkOf] of PAGES) {
      const found = pattern.exec(part);
      if (found) return h("a", { href: linkOf(found[1]) }, label);
    }
    return h("code", null, part);
  });

/** @param {string} kind @param {string[]} texts */
const listOf = (kind, texts) =>
  texts.length === 0
    ? null
    : h(
        "ul",
        { key: kind, class: "points" },
        texts.map((text) => h("li", null, withLinks(text))),
      );
