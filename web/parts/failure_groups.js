// The latest failures of tasks, with one line for each service, schedule, job or framework.
import { h } from "../core/dom.js";
import { countOf } from "../core/format.js";
import { groupBy } from "../core/group.js";
import { to } from "../core/router.js";
import { scheduleLink, scheduleOfRun } from "../core/runs.js";
import { badge, section, since, whenLoaded } from "./basics.js";
import { historyPath } from "./event_list.js";

/** @typedef {import("./event_list.js").RecordedEvent} RecordedEvent */

const SHOWN = 6;
const ROWS = 200; // The history counts repeats in one row, so a crash loop takes few of these.
const PAUSE = 10_000;

/** @param {RecordedEvent} event */
function ownerOf({ service, job, framework }) {
  if (service) return { name: service, href: to`services/${service}` };
  const schedule = scheduleOfRun(job);
  if (schedule) return { name: schedule, href: scheduleLink(schedule) };
  return job ? { name: job, href: to`jobs/${job}` } : { name: framework, href: to`frameworks/${framework}` };
}

/** @param {RecordedEvent[]} events The latest comes first. */
function groupRow(events) {
  const [last] = events;
  const { name, href } = ownerOf(last);
  const total = events.reduce((sum, event) => sum + event.count, 0);
  const task = to`tasks/${last.framework}/${last.last_task}`;
  return h(
    "li",
    { key: href },
    h("a", { href }, name),
    badge("failed", "", countOf(total, "failure")),
    h("a", { class: "clipped", href: task }, last.message || last.reason || last.last_task),
    since(new Date(last.last_at).toISOString()),
  );
}

/**
 * Returns a function that draws them.
 * @param {import("../core/page.js").Page} page
 */
export function failureCard(page) {
  /** @type {import("../core/watch.js").Watch<import("./event_list.js").EventHistory>} */
  const watch = page.watch(historyPath({ kind: "task", severity: "error", limit: ROWS }), PAUSE);
  return () =>
    section(
      "Latest failures",
      whenLoaded(watch, ({ events }) => {
        if (events.length === 0) return h("p", { class: "fine" }, "No task has failed recently.");
        const latest = [...events].sort((a, b) => b.last_at - a.last_at);
        const groups = [...groupBy(latest, (event) => ownerOf(event).href).values()];
        return h("ul", { class: "failures" }, groups.slice(0, SHOWN).map(groupRow));
      }),
    );
}
