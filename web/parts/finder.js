// The search in the header, which finds services, jobs, tasks, agents and frameworks.
import { get } from "../core/api.js";
import { h, render } from "../core/dom.js";
import { go, to } from "../core/router.js";
import { jobState } from "./health.js";

const TYPING = 200;

/** @typedef {{kind: string, name: string, state: string, href: string}} Found */

/** @type {[string, (row: any) => Found][]} */
const SOURCES = [
  [
    "services",
    (row) => ({
      kind: "service",
      name: row.name,
      state: row.deployment ?? "",
      href: to`services/${row.name}`,
    }),
  ],
  [
    "jobs",
    (row) => ({
      kind: "job",
      // Versions, runs and repeated jobs share their name.
      name: row.id.includes(row.name) ? row.id : `${row.name} (${row.id})`,
      state: jobState(row),
      href: to`jobs/${row.id}`,
    }),
  ],
  [
    "tasks",
    (row) => ({
      kind: "task",
      name: row.input ? `${row.id} (input ${row.input})` : row.id,
      state: row.state,
      href: to`tasks/${row.framework}/${row.id}`,
    }),
  ],
  [
    "agents",
    (row) => ({
      kind: "agent",
      name: row.hostname || row.id,
      state: row.state,
      href: to`agents/${row.id}`,
    }),
  ],
  [
    "frameworks",
    (row) => ({
      kind: "framework",
      name: row.name || row.id,
      state: row.state,
      href: to`frameworks/${row.id}`,
    }),
  ],
];

/** @param {HTMLElement} box */
export function startFinder(box) {
  let text = "";
  let timer = 0;
  let chosen = -1;
  let isOpen = false;
  /** @type {Found[]} */
  let found = [];
  let abort = new AbortController();

  const draw = () =>
    render(box, [
      h("input", {
        type: "search",
        role: "combobox",
        "aria-label": "Find a service, job, task, agent or framework",
        placeholder: matchMedia("(pointer: coarse)").matches ? "Find …" : "Find … (Ctrl K)",
        "aria-expanded": String(isOpen),
        "aria-controls": "found",
        "aria-autocomplete": "list",
        autocomplete: "off",
        spellcheck: "false",
        "aria-activedescendant": chosen >= 0 ? `found-${chosen}` : null,
        value: text,
        oninput: onInput,
        onkeydown: onKey,
        onblur: () => {
          close();
        },
      }),
      h(
        "ul",
        { id: "found", role: "listbox", "aria-label": "Found", hidden: !isOpen },
        isOpen && found.length === 0
          ? h("li", { role: "option", "aria-disabled": "true" }, "Nothing found")
          : null,
        found.map((one, i) =>
          h(
            "li",
            {
              key: one.href,
              id: `found-${i}`,
              role: "option",
              "aria-selected": String(i === chosen),
              onpointerdown: (/** @type {Event} */ event) => {
                event.preventDefault();
                open(one);
              },
            },
            h("small", null, one.kind),
            h("span", { class: "name" }, one.name),
            h("small", null, one.state),
          ),
        ),
      ),
    ]);

  const close = () => {
    isOpen = false;
    chosen = -1;
    draw();
  };

  /** @param {Found} one */
  const open = (one) => {
    text = "";
    found = [];
    close();
    go(one.href);
  };

  const search = async () => {
    abort.abort();
    abort = new AbortController();
    const { signal } = abort;
    const query = `?limit=5&search=${encodeURIComponent(text)}`;
    const lists = await Promise.all(
      SOURCES.map(async ([path, make]) => {
        try {
          return /** @type {List<any>} */ (await get(path + query, signal)).rows.map(make);
        } catch {
          return []; // The user may not see these, or the master does not respond.
        }
      }),
    );
    if (signal.aborted) return;
    found = lists.flat();
    chosen = found.length > 0 ? 0 : -1;
    isOpen = true;
    draw();
  };

  const onInput = (/** @type {Event} */ event) => {
    text = /** @type {HTMLInputElement} */ (event.target).value;
    clearTimeout(timer);
    abort.abort();
    if (text.trim() === "") return close();
    timer = window.setTimeout(search, TYPING);
  };

  const onKey = (/** @type {KeyboardEvent} */ event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step && found.length > 0) {
      event.preventDefault();
      chosen = (chosen + step + found.length) % found.length;
      isOpen = true;
      draw();
    } else if (event.key === "Enter") {
      if (isOpen && found[chosen]) return open(found[chosen]);
      if (text.trim()) go(`${to`tasks`}?search=${encodeURIComponent(text)}`);
    } else if (event.key === "Escape") {
      close();
    }
  };

  document.addEventListener("keydown", (event) => {
    if ((event.ctrlKey || event.metaKey) && event.key === "k") {
      event.preventDefault();
      box.querySelector("input")?.focus();
    }
  });
  draw();
}
