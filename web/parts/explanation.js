// Answers "why does it not work?": what prevents something from running, and what would help.
import { ApiError, get, path } from "../core/api.js";
import { h } from "../core/dom.js";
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

export class Explanation {
  #page;
  #name;
  /** @type {Answer | null} */
  #answer = null;
  /** @type {ApiError | null} */
  #error = null;
  #isAsking = false;
  #cause = "";

  /** @param {import("../core/page.js").Page} page @param {string} name A task, a job or a service. */
  constructor(page, name) {
    this.#page = page;
    this.#name = name;
  }

  /**
   * The master examines every agent for the answer, so it is only asked on request.
   * @param {string} [known] What is known without asking.
   * @param {string} [cause] The likely cause. @param {"wait" | "bad"} [tone]
   * @returns {Content}
   */
  render(known, cause = "waiting", tone = "wait") {
    if (cause !== this.#cause) this.#answer = null; // It explains an earlier problem.
    this.#cause = cause;
    const answer = this.#answer;
    return callout(
      tone,
      h("strong", null, TITLES[answer?.cause ?? ""] ?? TITLES[cause]),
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
