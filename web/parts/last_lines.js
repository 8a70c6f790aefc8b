// The last lines that a failed task wrote, which mostly say why it failed.
import { get, path } from "../core/api.js";
import { h, plain } from "../core/dom.js";
import { session } from "../core/session.js";
import { TerminalText } from "./terminal_text.js";

const BYTES = 4_000;
const LINES = 10;

export class LastLines {
  #page;
  #task = "";
  #text = "";

  /** @param {import("../core/page.js").Page} page */
  constructor(page) {
    this.#page = page;
  }

  /**
   * Keeps the lines of the previous task until the agent has answered, so that the page does not jump.
   * Shows nothing if the output is gone.
   * @param {{framework: string, id: string}} task
   */
  render(task) {
    const name = `${task.framework}/${task.id}`;
    if (name !== this.#task) {
      this.#task = name;
      if (session.can("output")) void this.#read(task, name);
    }
    if (this.#text === "") return null;
    return h("pre", { class: "last-lines", tabindex: "0", "aria-label": "Latest output" }, this.#text);
  }

  /** @param {{framework: string, id: string}} task @param {string} name */
  async #read({ framework, id }, name) {
    const texts = [];
    for (const file of ["stdout", "stderr"]) {
      /** @type {Output | null} */
      const output = await get(
        path`tasks/${framework}/${id}/output?file=${file}&offset=${String(-BYTES)}`,
      ).catch(() => null);
      if (this.#task !== name) return;
      texts.push(linesOf(output?.data ?? ""));
    }
    this.#text = texts.filter(Boolean).join("\n");
    this.#page.redraw();
  }
}

/** @param {string} data */
function linesOf(data) {
  const text = [...new TerminalText().read(data)].map(([piece]) => piece).join("");
  return plain(text).trimEnd().split("\n").slice(-LINES).join("\n").trim();
}
