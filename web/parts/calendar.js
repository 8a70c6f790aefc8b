// Shows runs of schedules by day: three weeks at once, and all runs of the chosen day.
import { h } from "../core/dom.js";
import { count, dayText, minuteText, zoneText } from "../core/format.js";
import { groupBy } from "../core/group.js";
import { withQuery } from "../core/router.js";

/**
 * @typedef {object} Run
 * @property {string} schedule
 * @property {number} at Its nominal time.
 * @property {string} state "succeeded", "failed", "stopped", "running", "skipped" or "coming".
 * @property {string} [href] Leads to its job.
 * @property {string} [why]
 * @property {number} [inRow] It is the last of this many skipped runs.
 */

const DAYS = 21;
const STEP = 14;
const LINES = 6; // A day with more of them is shortened.
const SAME = 3; // More runs of one schedule share a line.
const LISTED = 1_000;
/** Those that people look for come first. */
const STATES = ["failed", "skipped", "stopped", "running", "succeeded", "coming"];

/** @param {Date} day @param {number} days */
const after = (day, days) => new Date(day.getFullYear(), day.getMonth(), day.getDate() + days);

/**
 * "2026-12-20", in the time zone of the browser.
 * @param {Date} day
 */
const keyOf = (day) =>
  [day.getFullYear(), day.getMonth() + 1, day.getDate()]
    .map((part) => String(part).padStart(2, "0"))
    .join("-");

/** @param {string | null} key */
function dayOf(key) {
  const day = new Date(`${key}T00:00`);
  return Number.isNaN(day.getTime()) ? null : day;
}

/** @param {Run[]} runs "2 failed, 94 succeeded" */
const statesText = (runs) =>
  STATES.flatMap((state) => {
    const own = runs.filter((run) => run.state === state);
    if (own.length === 0) return [];
    const [{ inRow = 0 }] = own;
    return inRow > 1 ? `${count(inRow)} ${state} in a row` : `${count(own.length)} ${state}`;
  }).join(", ");

/** @param {Run} run */
function runLine({ at, schedule, state, href, why }) {
  return h(
    "li",
    { key: `${schedule} ${at}` },
    h(
      href ? "a" : "span",
      { class: `outcome ${state}`, href, title: why ? `${state}: ${why}` : state },
      h("time", null, minuteText(at)),
      ` ${schedule}`,
      h("span", { class: "unseen" }, `, ${state}`),
    ),
  );
}

/** @param {Run[]} runs @param {string} day */
function linesOf(runs, day) {
  const bySchedule = groupBy(runs, ({ schedule }) => schedule);
  const lines = [...bySchedule].flatMap(([schedule, own]) => {
    if (own.length <= SAME) return own.map((run) => ({ at: run.at, line: runLine(run) }));
    const worst = STATES.find((state) => own.some((run) => run.state === state));
    const text = statesText(own);
    const link = h(
      "a",
      { class: `outcome ${worst}`, href: withQuery({ day }), title: text },
      `${schedule}: ${text}`,
    );
    return [{ at: own[0].at, line: h("li", { key: schedule }, link) }];
  });
  return lines.sort((a, b) => a.at - b.at).map(({ line }) => line);
}

/** @param {Run[]} runs @param {Date} day */
function listOf(runs, day) {
  return h(
    "section",
    { class: "day", "aria-label": dayText(day.getTime()) },
    h("h3", null, dayText(day.getTime())),
    runs.length === 0
      ? h("p", { class: "quiet" }, "No run of this day is known.")
      : h(
          "ol",
          { class: "events" },
          runs
            .slice(0, LISTED)
            .map(({ schedule, at, state, href, why }) =>
              h(
                "li",
                { key: `${schedule} ${at}` },
                h("time", null, minuteText(at)),
                h("span", { class: `outcome ${state}` }, state),
                h("span", { class: "name" }, href ? h("a", { href }, schedule) : schedule),
                h("small", { class: "clipped", title: why }, why),
              ),
            ),
        ),
    runs.length > LISTED ? h("p", null, `and ${count(runs.length - LISTED)} more`) : null,
  );
}

/**
 * The shown weeks and the chosen day are in the URL.
 * @param {Run[]} runs @param {URLSearchParams} query
 */
export function calendarOf(runs, query) {
  const today = after(new Date(), 0);
  const monday = after(today, -((today.getDay() + 6) % 7) - 7); // In the last week.
  const first = dayOf(query.get("from")) ?? monday;
  const byDay = groupBy(
    [...runs].sort((a, b) => a.at - b.at),
    ({ at }) => keyOf(new Date(at)),
  );
  const chosen = dayOf(query.get("day"));
  const cell = (/** @type {Date} */ day) => {
    const key = keyOf(day);
    const lines = linesOf(byDay.get(key) ?? [], key);
    const isToday = day.getTime() === today.getTime();
    return h(
      "li",
      {
        key,
        class: [isToday ? "today" : "", lines.length === 0 ? "free" : ""].join(" ").trim() || null,
        "aria-current": isToday ? "date" : null,
      },
      h(
        "a",
        {
          class: "date",
          href: withQuery({ day: key }),
          "aria-current": chosen?.getTime() === day.getTime() ? "true" : null,
        },
        dayText(day.getTime()),
      ),
      lines.length === 0
        ? null
        : h(
            "ul",
            null,
            lines.slice(0, lines.length > LINES ? LINES - 1 : LINES),
            lines.length > LINES
              ? h(
                  "li",
                  { key: "more" },
                  h(
                    "a",
                    { href: withQuery({ day: key }) },
                    `${count(lines.length - LINES + 1)} more`,
                  ),
                )
              : null,
          ),
    );
  };
  /** @param {string} label @param {string} from */
  const way = (label, from) => h("a", { key: label, href: withQuery({ from, day: "" }) }, label);
  return [
    h(
      "nav",
      { class: "tools", "aria-label": "Weeks" },
      h(
        "div",
        { class: "choices" },
        way("Earlier", keyOf(after(first, -STEP))),
        way("Today", ""),
        way("Later", keyOf(after(first, STEP))),
      ),
      h(
        "ul",
        { class: "legend", "aria-hidden": "true" },
        STATES.map((state) => h("li", null, h("span", { class: `outcome ${state}` }, state))),
      ),
      h("small", null, `Times in ${zoneText()}`),
    ),
    h(
      "ol",
      { class: "calendar", "aria-label": "Days" },
      Array.from({ length: DAYS }, (_, i) => cell(after(first, i))),
    ),
    chosen ? listOf(byDay.get(keyOf(chosen)) ?? [], chosen) : null,
  ];
}
