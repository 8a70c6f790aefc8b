// Shows rows of the event history: deployments, failures, absent agents and elections.
import { get } from "../core/api.js";
import { h } from "../core/dom.js";
import { clockText, count, dateText, minuteText } from "../core/format.js";
import { to } from "../core/router.js";
import { scheduleLink, scheduleOfRun } from "../core/runs.js";
import { section, whenLoaded } from "./basics.js";

/**
 * @typedef {Record<"id" | "kind" | "severity" | "reason" | "message" | "actor" | "service" | "job"
 *   | "framework" | "task" | "last_task" | "agent" | "hostname", string>
 *   & {at: number, last_at: number, count: number}} RecordedEvent
 */
/** @typedef {{events: RecordedEvent[], omitted: number}} EventHistory */
/** @typedef {Record<string, string | number | undefined>} EventFilter */

const SHOWN = 6;
/** @type {Record<string, string>} */
const TONES = { error: "bad", warning: "wait" };

/** @param {EventFilter} filter */
const queryOf = (filter) =>
  new URLSearchParams(
    Object.entries(filter).flatMap(([name, value]) => (value ? [[name, String(value)]] : [])),
  );

/** @param {EventFilter} filter */
export const historyPath = (filter) => `events/history?${queryOf(filter)}`;

/** @param {EventFilter} filter @returns {Promise<RecordedEvent[]>} The oldest comes first. */
export const fetchEvents = async (filter) => (await get(historyPath(filter))).events;

/** @param {number} at */
function timeOf(at) {
  const date = new Date(at);
  const isToday = date.toDateString() === new Date().toDateString();
  return h(
    "time",
    { datetime: date.toISOString(), title: dateText(at) },
    isToday ? clockText(at) : minuteText(at),
  );
}

/** @param {RecordedEvent} event @param {EventFilter} page Its own subject is left out. */
function subjectOf({ kind, framework, task, service, job, agent, hostname }, page) {
  const schedule = kind.startsWith("schedule_") && scheduleOfRun(job);
  if (schedule) return h("a", { href: scheduleLink(schedule) }, schedule);
  const place =
    agent && !page.agent ? h("a", { href: to`agents/${agent}` }, hostname || agent) : null;
  if (task) {
    const where = agent ? place && [" on ", place] : " and tasks on other agents";
    return [h("a", { href: to`tasks/${framework}/${task}` }, task), where];
  }
  if (service) return page.service ? null : h("a", { href: to`services/${service}` }, service);
  return job ? h("a", { href: to`jobs/${job}` }, job) : place;
}

/** @param {RecordedEvent} event @param {EventFilter} page */
function eventRow(event, page) {
  const { kind, reason, message, actor, framework, last_task: lastTask } = event;
  const subject = subjectOf(event, page);
  const by = actor && !message.includes(`by ${actor}`) ? `by ${actor}` : "";
  const text = [message || reason, by].filter(Boolean).join(", ");
  const last = timeOf(event.last_at);
  return h(
    "li",
    { key: event.id },
    timeOf(event.at),
    h("span", { class: `badge ${TONES[event.severity] ?? "calm"}` }, kind.replaceAll("_", " ")),
    h(
      "span",
      { class: "text" },
      subject,
      subject && text ? ": " : null,
      text,
      event.count > 1
        ? h(
            "small",
            null,
            ` ${count(event.count)} times, last at `,
            lastTask ? h("a", { href: to`tasks/${framework}/${lastTask}` }, last) : last,
          )
        : null,
    ),
  );
}

/** @param {RecordedEvent[]} events @param {EventFilter} [page] */
export function eventList(events, page = {}) {
  if (events.length === 0) return h("p", { class: "quiet" }, "There are no such events.");
  return h("ol", { class: "history" }, events.map((event) => eventRow(event, page)).reverse());
}

/**
 * Returns a function that draws the latest events of a service or an agent.
 * @param {import("../core/page.js").Page} page @param {EventFilter} filter
 */
export function eventCard(page, filter) {
  /** @type {import("../core/watch.js").Watch<EventHistory>} */
  const watch = page.watch(historyPath({ ...filter, limit: SHOWN }));
  const all = `${to`events`}?${queryOf(filter)}`;
  return () =>
    section(
      "What happened",
      whenLoaded(watch, ({ events, omitted }) => [
        eventList(events, filter),
        omitted > 0 ? h("a", { href: all }, `All ${count(events.length + omitted)} events`) : null,
      ]),
    );
}
