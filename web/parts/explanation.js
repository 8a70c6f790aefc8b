// Answers "why does it wait?": what prevents something from running, and what would help.
import { ApiError, get, path } from "../core/api.js";
import { h } from "../core/dom.js";
import { adviceFor, callout } from "./basics.js";

/** @typedef {{summary: string, reasons: string[], changes: string[]}} Answer */

export class Explanation {
  #page;
  #name;
  /** @type {Answer | null} */
  #answer = null;
  /** @type {ApiError | null} */
  #error = null;
  #isAsking = false;

  /** @param {import("../core/page.js").Page} page @param {string} name A task, a job or a service. */
  constructor(page, name) {
    this.#page = page;
    this.#name = name;
  }

  /**
   * The master examines every agent for the answer, so it is only asked on request.
   * @param {string} [known] What is known without asking.
   * @returns {Content}
   */
  render(known) {
    const answer = this.#answer;
    return callout(
      "wait",
      h("strong", null, "Why it is pending"),
      answer
        ? [
            h("p", null, answer.summary),
            listOf("reasons", answer.reasons),
            answer.changes.length > 0
              ? h(
                  "p",
                  null,
                  answer.changes.length > 1 ? "Each of these would help:" : "This would help:",
                )
              : null,
            listOf("changes", answer.changes),
          ]
        : known
          ? h("p", null, known)
          : null,
      this.#error ? [h("p", { role: "alert" }, this.#error.message), adviceFor(this.#error)] : null,
      h(
        "button",
        {
          type: "button",
          "aria-disabled": this.#isAsking ? "true" : null,
          onclick: () => void this.#ask(),
        },
        this.#isAsking ? "Examining the agents …" : answer ? "Look again" : "What would help?",
      ),
    );
  }

  async #ask() {
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.#error = null;
    this.#page.redraw();
    try {
      this.#answer = await get(path`why/${this.#name}`);
    } catch (caught) {
      this.#error = caught instanceof ApiError ? caught : new ApiError(0, String(caught));
    }
    this.#isAsking = false;
    this.#page.redraw();
  }
}

/** @param {string} kind @param {string[]} texts */
const listOf = (kind, texts) =>
  texts.length === 0
    ? null
    : h(
        "ul",
        { key: kind, class: "points" },
        texts.map((text) => h("li", null, text)),
      );
