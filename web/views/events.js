// The event history. The filters are part of the URL, so that a link shows the same events.
import { h } from "../core/dom.js";
import { count, zoneText } from "../core/format.js";
import { setQuery, withQuery } from "../core/router.js";
import { heading, whenLoaded } from "../parts/basics.js";
import { eventList, historyPath } from "../parts/event_list.js";

const LIMIT = 200;

/** @type {{name: string, label: string, choices?: string[][]}[]} */
const FILTERS = [
  {
    name: "hours",
    label: "Time",
    choices: [
      ["", "any"],
      ["1", "last hour"],
      ["24", "last day"],
      ["168", "last week"],
    ],
  },
  {
    name: "severity",
    label: "Show",
    choices: [
      ["", "everything"],
      ["warning", "warnings and errors"],
      ["error", "errors"],
    ],
  },
  { name: "project", label: "Project" },
  { name: "service", label: "Service" },
  { name: "agent", label: "Agent" },
];

/** @param {import("../core/page.js").Page} page @returns {View} */
export function eventsView(page) {
  const given = (/** @type {string} */ name) => page.query.get(name) ?? "";
  const limit = () => Number(given("limit")) || LIMIT;
  /** @type {Record<string, string>} Keeps unfinished input when new events are drawn. */
  let typed = {};
  const pathNow = () =>
    historyPath({
      ...Object.fromEntries(
        ["severity", "project", "service", "agent"].map((name) => [name, given(name)]),
      ),
      since: Number(given("hours")) && Math.round(Date.now() - Number(given("hours")) * 3600_000),
      limit: limit(),
    });
  /** @type {import("../core/watch.js").Watch<import("../parts/event_list.js").EventHistory>} */
  const watch = page.watch(pathNow());

  /** @param {typeof FILTERS[number]} filter */
  const control = ({ name, label, choices }) => {
    const inputOf = (/** @type {Event} */ event) =>
      /** @type {HTMLInputElement} */ (event.target).value;
    const props = {
      name,
      value: typed[name] ?? given(name),
      oninput: (/** @type {Event} */ event) => {
        typed[name] = inputOf(event);
      },
      onchange: (/** @type {Event} */ event) => setQuery({ [name]: inputOf(event).trim() }),
    };
    const options = choices?.map(([value, text]) => h("option", { value }, text));
    return h(
      "label",
      { key: name },
      `${label} `,
      options ? h("select", props, options) : h("input", { type: "text", ...props }),
    );
  };

  return {
    title: () => "Events",
    render: () => [
      heading({ title: "Events", state: h("small", null, `times in ${zoneText()}`) }),
      h("div", { class: "tools event-filters" }, FILTERS.map(control)),
      whenLoaded(watch, ({ events, omitted }) =>
        h(
          "section",
          { class: "card", "aria-label": "Events, the latest first" },
          eventList(events),
          omitted > 0
            ? h(
                "a",
                { href: withQuery({ limit: String(limit() * 5) }) },
                `Show earlier events (${count(omitted)})`,
              )
            : null,
        ),
      ),
    ],
    changed: () => {
      typed = {};
      watch.setPath(pathNow());
    },
  };
}
