// A terminal in a running task. Only its button starts a command, so a link cannot.
import { ApiError } from "../core/api.js";
import { h } from "../core/dom.js";
import { ExecSession } from "../core/exec_session.js";
import { session } from "../core/session.js";
import { adviceFor, callout } from "./basics.js";
import { openScreen } from "./xterm.js";

const SHELL = ["sh", "-c", "command -v bash >/dev/null && exec bash; exec sh"];
const TERMINALS_MAX = 4; // Each takes one of the six connections that a browser opens to a server.

/** @typedef {{label: string, task: string, container?: string}} Target */

/**
 * Counts the terminals of all tabs. Browsers offer locks with HTTPS and on loopback.
 * @param {() => Promise<void>} run
 */
async function withinLimit(run) {
  if (!navigator.locks) return run();
  const { held = [] } = await navigator.locks.query();
  if (held.length >= TERMINALS_MAX) {
    throw new Error(`This browser has ${TERMINALS_MAX} terminals open. Disconnect one of them.`);
  }
  return navigator.locks.request("terminal", { mode: "shared" }, run);
}

/** @param {KeyboardEvent} event */
function leaveOnShiftTab(event) {
  if (!event.shiftKey || event.key !== "Tab") return;
  event.preventDefault();
  const card = /** @type {Element} */ (event.target).closest("section");
  (card?.querySelector("button") ?? document.getElementById("main"))?.focus();
}

export class Terminal {
  #page;
  /** @type {HTMLElement | null} */
  #element = null;
  /** @type {import("./xterm.js").Screen | null} */
  #screen = null;
  /** @type {ExecSession | null} */
  #command = null;
  #resizes = new ResizeObserver(() => this.#resize());
  /** @type {Content} */
  #status = null;

  /** @param {import("../core/page.js").Page} page */
  constructor(page) {
    this.#page = page;
    page.atEnd(() => {
      this.#command?.close();
      this.#resizes.disconnect();
      this.#screen?.terminal.dispose();
    });
  }

  /** @param {Target[]} targets @param {{rights?: string[]} | null} [object] @returns {Content} */
  render(targets, object) {
    if (!session.can("exec", object)) return callout("calm", adviceFor(new ApiError(403, "", "exec")));
    return h(
      "section",
      { key: `terminal ${location.pathname}`, class: "card", "aria-label": "Terminal" },
      targets.length > 0 || this.#command
        ? this.#form(targets)
        : h("p", { class: "empty" }, "A terminal needs a running task."),
      h("div", { role: "status", class: "quiet" }, this.#status),
      h(
        "div",
        { class: "screen", onkeydown: leaveOnShiftTab },
        h("div", {
          opaque: true,
          created: (/** @type {HTMLElement} */ element) => {
            this.#element = element;
            this.#resizes.observe(element);
          },
        }),
      ),
    );
  }

  /** @param {Target[]} targets */
  #form(targets) {
    const disabled = this.#command !== null;
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      if (this.#command) return this.#command.close();
      const form = /** @type {HTMLFormElement} */ (event.target);
      const fields = new FormData(form);
      const target = targets[form.querySelector("select")?.selectedIndex ?? 0];
      void this.#connect(target, String(fields.get("program")).trim(), fields.has("reader"));
    };
    return h(
      "form",
      { class: "tools", onsubmit },
      h(
        "select",
        { "aria-label": "Task or container", disabled },
        targets.map(({ label }) => h("option", { key: label }, label)),
      ),
      h("input", { name: "program", "aria-label": "Program", placeholder: "Program: bash or sh", disabled }),
      h("label", { class: "option" }, h("input", { type: "checkbox", name: "reader", disabled }), "Screen reader mode"),
      h("button", { type: "submit", class: disabled ? null : "primary" }, disabled ? "Disconnect" : "Connect"),
    );
  }

  /** @param {Target} target @param {string} program @param {boolean} hasReader */
  async #connect({ label, task, container = "" }, program, hasReader) {
    const command = (this.#command = new ExecSession());
    const element = /** @type {HTMLElement} */ (this.#element);
    this.#say("Connecting …");
    try {
      await withinLimit(async () => {
        this.#screen?.terminal.dispose();
        this.#screen = null;
        const screen = await openScreen(element, hasReader, (text) => command.write(text));
        if (!element.isConnected) return screen.terminal.dispose();
        this.#screen = screen;
        element.scrollIntoView({ block: "nearest" });
        screen.terminal.focus();
        this.#say(`Terminal in ${label}. Shift+Tab moves the focus out; leaving the page ends the command.`);
        const options = {
          command: program ? program.split(/\s+/) : SHELL,
          terminal: true,
          size: this.#size(),
          environment: { TERM: "xterm-256color" },
          container,
        };
        this.#say(await command.run(task, options, screen.write));
      });
    } catch (error) {
      this.#say(callout("bad", h("p", null, error instanceof Error ? error.message : String(error))));
    }
    this.#command = null;
    this.#page.redraw();
  }

  #size() {
    return { rows: this.#screen?.terminal.rows, columns: this.#screen?.terminal.cols };
  }

  #resize() {
    if (!this.#screen || !this.#element?.isConnected) return;
    this.#screen.fit();
    this.#command?.resize(this.#size());
  }

  /** @param {Content} status */
  #say(status) {
    this.#status = status;
    this.#page.redraw();
  }
}
