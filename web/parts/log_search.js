// Searches and follows the output of all tasks of a job, a service or a project, merged by time.
import { stream } from "../core/api.js";
import { h } from "../core/dom.js";
import { countOf, dateText, timeText } from "../core/format.js";
import { to } from "../core/router.js";
import { callout } from "./basics.js";
import { TerminalText } from "./terminal_text.js";
import { RANGES, rangeSelect, skippedText } from "./usage_plots.js";

const LINES_MAX = 500;
const SHOWN_LENGTH_MAX = 4000;
/** @type {[string, number][]} */
const LOG_RANGES = [...RANGES, ["Any time", 0]];

/** @typedef {{at: number, task: string, framework: string, text: string}} LogLine */

/** @param {LogLine} line @param {number} number */
function lineOf({ at, task, framework, text }, number) {
  const shown = text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text;
  return h(
    "div",
    { key: String(number), class: "log-line" },
    h("time", { title: at ? dateText(at) : null }, at ? timeText(at) : "–"),
    " ",
    h("a", { href: to`tasks/${framework}/${task}`, tabindex: -1 }, task),
    " ",
    new TerminalText().read(shown).map(([piece, classes]) => h("span", { class: classes }, piece)),
  );
}

export class LogSearch {
  #page;
  #subject;
  #pattern = "";
  #range;
  #switches = { ignore_case: false, follow: false };
  /** @type {AbortController | null} */
  #abort = null;
  /** @type {Description[]} */
  #lines = [];
  #count = 0;
  /** @type {Set<string>} */
  #problems = new Set();
  #isSearching = false;
  /** @type {Element | null} */
  #box = null;

  /** @param {import("../core/page.js").Page} page @param {Record<string, string>} subject Its `name` or `project`. */
  constructor(page, subject, range = RANGES[2][1]) {
    this.#range = range;
    this.#page = page;
    this.#subject = subject;
    page.atEnd(() => this.close());
  }

  close() {
    this.#abort?.abort();
  }

  render() {
    if (!this.#abort) void this.#search();
    const found = `${this.#lines.length === LINES_MAX ? "The latest " : ""}${countOf(this.#lines.length, "line")}`;
    return h(
      "div",
      { class: "output log-search" },
      this.#form(),
      this.#problems.size > 0 ? callout("wait", [...this.#problems].map((text) => h("p", null, text))) : null,
      h(
        "div",
        {
          class: "text",
          role: "region",
          "aria-label": "Log lines",
          tabindex: 0,
          hidden: this.#lines.length === 0,
          created: (/** @type {Element} */ element) => (this.#box = element),
        },
        this.#lines,
      ),
      h("p", { class: "state" }, this.#isSearching ? "Searching…" : found),
    );
  }

  #form() {
    /** @param {"ignore_case" | "follow"} name @param {string} label */
    const toggle = (name, label) =>
      h(
        "label",
        null,
        h("input", {
          type: "checkbox",
          name,
          checked: this.#switches[name],
          onchange: () => {
            this.#switches[name] = !this.#switches[name];
            void this.#search();
          },
        }),
        ` ${label}`,
      );
    return h(
      "form",
      {
        class: "tools",
        // A search is no input that must keep the page from moving to a new leader.
        oninput: (/** @type {Event} */ event) => event.stopPropagation(),
        onsubmit: (/** @type {Event} */ event) => {
          event.preventDefault();
          void this.#search();
        },
      },
      h("input", {
        type: "search",
        name: "pattern",
        class: "search",
        placeholder: "Regular expression",
        "aria-label": "Pattern",
        value: this.#pattern,
        oninput: (/** @type {any} */ event) => (this.#pattern = event.target.value),
      }),
      rangeSelect("Time range of logs", this.#range, (range) => {
        this.#range = range;
        void this.#search();
      }, LOG_RANGES),
      h("button", { type: "submit" }, "Search"),
      toggle("ignore_case", "Ignore case"),
      toggle("follow", "Follow"),
    );
  }

  async #search() {
    this.close();
    this.#abort = new AbortController();
    const { signal } = this.#abort;
    this.#lines = [];
    this.#problems.clear();
    this.#isSearching = true;
    this.#page.redraw();
    const wanted = { ...this.#subject, ...this.#switches, pattern: this.#pattern, since: this.#range && Date.now() - this.#range, tail: LINES_MAX };
    const query = new URLSearchParams(Object.entries(wanted).flatMap(([name, value]) => (value ? [[name, String(value)]] : [])));
    try {
      for await (const batch of stream(`log-search?${query}`, signal)) this.#add(batch);
    } catch (error) {
      if (!signal.aborted) this.#problems.add(/** @type {Error} */ (error).message);
    }
    if (signal.aborted) return;
    this.#isSearching = this.#switches.follow = false;
    this.#page.redraw();
  }

  /** @param {{lines: LogLine[], skipped: import("./usage_plots.js").SkippedAgent[], warnings: string[]}} batch */
  #add({ lines, skipped, warnings }) {
    const box = this.#box;
    const isAtEnd = box && (this.#isSearching || box.scrollHeight - box.scrollTop - box.clientHeight < 30);
    const added = lines.slice(-LINES_MAX).map((line) => lineOf(line, ++this.#count));
    this.#lines = [...this.#lines, ...added].slice(-LINES_MAX);
    for (const text of [...skipped.map(skippedText), ...warnings]) this.#problems.add(text);
    this.#isSearching = false;
    this.#page.redraw();
    if (isAtEnd) requestAnimationFrame(() => (box.scrollTop = box.scrollHeight));
  }
}
