// All schedules, with a calendar of their runs.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { dateText } from "../core/format.js";
import { to, withQuery } from "../core/router.js";
import { runOf, skippedOf } from "../core/runs.js";
import { actionButton } from "../parts/action.js";
import { badge, callout, heading, section, since, whenLoaded } from "../parts/basics.js";
import { calendarOf } from "../parts/calendar.js";
import { RowList } from "../parts/row_list.js";

/** @typedef {Pick<JobRow, "id" | "name" | "state" | "message">} RunJob */
/** @typedef {import("../parts/calendar.js").Run} Run */

/**
 * What is known of past times, and what is due.
 * @param {ScheduleRow[]} schedules @param {RunJob[]} jobs @returns {Run[]}
 */
function runsOf(schedules, jobs) {
  const past = jobs.flatMap((job) => {
    const run = runOf(job);
    const state = job.state === "active" ? "running" : job.state;
    return run ? [{ ...run, state, href: to`jobs/${job.id}`, why: job.message }] : [];
  });
  const others = schedules.flatMap(({ name, message, coming, skipped: inRow }) => {
    const skipped = skippedOf(message);
    return [
      ...(skipped ? [{ ...skipped, schedule: name, state: "skipped", inRow }] : []),
      ...coming.map((at) => ({ schedule: name, at: new Date(at).getTime(), state: "coming" })),
    ];
  });
  // A run may have begun after the schedules were read.
  const known = new Set(past.map(({ schedule, at }) => `${schedule} ${at}`));
  return [...past, ...others.filter(({ schedule, at }) => !known.has(`${schedule} ${at}`))];
}

/** @param {ScheduleRow[]} schedules */
function overdueOf(schedules) {
  const lines = schedules
    .filter(({ problem }) => problem)
    .map(({ name, problem, active_run: run }) =>
      h(
        "p",
        { key: name },
        h("strong", null, name),
        `: ${problem}. `,
        run ? h("a", { href: to`jobs/${run}` }, "Show the run") : null,
      ),
    );
  return lines.length > 0 ? callout("wait", lines) : null;
}

/** @param {ScheduleRow} schedule */
function lastRunOf({ last_run: run, last_state: state, problem }) {
  const shown = badge(problem && state !== "failed" ? "overdue" : (state ?? "ended"));
  return run ? h("a", { href: to`jobs/${run}` }, shown) : problem ? shown : "–";
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function schedulesView(page) {
  /** @type {import("../core/watch.js").Watch<List<ScheduleRow>>} */
  const all = page.watch("schedules?fields=name,message,coming,skipped&limit=10000");
  /** @type {import("../core/watch.js").Watch<List<RunJob>>} */
  const jobs = page.watch(
    "jobs?kind=batch&fields=id,name,state,message&sort=submitted&order=desc&limit=3000",
  );

  /** @param {ScheduleRow} schedule @param {string} verb */
  const changeOf = ({ name }, verb) => ({
    right: "run",
    path: path`schedules/${name}/${verb}`,
    isQuiet: true,
  });

  /** @param {ScheduleRow} schedule */
  const buttons = (schedule) => {
    const { name, paused } = schedule;
    return [
      actionButton(
        {
          ...changeOf(schedule, "run"),
          label: "Run now",
          question: `Run ${name} now?`,
          effect: "A run begins at once, whatever else runs.",
          done: `A run of ${name} begins.`,
        },
        page,
      ),
      paused
        ? actionButton(
            {
              ...changeOf(schedule, "resume"),
              label: "Resume",
              question: `Resume ${name}?`,
              effect:
                "Runs begin again at their times. Those that were due meanwhile are skipped.",
              done: `${name} continues.`,
            },
            page,
          )
        : actionButton(
            {
              ...changeOf(schedule, "pause"),
              label: "Pause",
              question: `Pause ${name}?`,
              effect: "No further run begins until somebody resumes it.",
              done: `${name} is paused.`,
            },
            page,
          ),
      actionButton(
        {
          ...changeOf(schedule, "remove"),
          label: "Remove",
          question: `Remove ${name}?`,
          effect: "No further run begins. Runs that have begun continue.",
          done: `${name} is removed.`,
          isDangerous: true,
        },
        page,
      ),
    ];
  };

  /** @type {RowList<ScheduleRow>} */
  const schedules = new RowList(page, {
    path: "schedules",
    noun: "schedule",
    key: (schedule) => schedule.name,
    filter: { field: "paused", choices: [["true", "Paused"]] },
    fields: ["name", "project"],
    empty: [
      h("p", null, "There is no schedule yet. It runs a batch periodically."),
      h("p", null, "Add a line such as ", h("code", null, 'schedule = "0 2 * * *"'), " to a job."),
      h("p", null, h("a", { class: "button primary", href: to`run` }, "Run a job")),
    ],
    columns: [
      {
        label: "Schedule",
        sort: "name",
        cell: ({ name, schedule, time_zone: zone, next }) => [
          h("a", { href: withQuery({ name, offset: "" }) }, name),
          h("small", null, `${schedule} ${zone}`),
          next ? h("small", { class: "narrow" }, `next: ${dateText(next)}`) : null,
        ],
      },
      { label: "Last run", cell: lastRunOf },
      {
        label: "Last success",
        sort: "succeeded_at",
        isWide: true,
        cell: ({ succeeded_at: at }) => (at ? [since(at), " ago"] : "–"),
      },
      {
        label: "Next run",
        sort: "next",
        isWide: true,
        cell: ({ next, paused }) => (next ? dateText(next) : paused ? badge("paused") : "–"),
      },
      {
        label: "Message",
        isWide: true,
        cell: ({ message }) => h("span", { class: "clipped", title: message }, message),
      },
      { label: "Change", cell: buttons },
    ],
  });

  return {
    title: () => "Schedules",
    render: () => {
      const name = page.query.get("name");
      return [
        heading({
          title: "Schedules",
          actions: h("a", { class: "button primary", href: to`run` }, "Run a job"),
        }),
        overdueOf(schedules.rows),
        section(
          name ? `Runs of ${name}` : "Runs",
          whenLoaded(all, ({ rows }) =>
            whenLoaded(jobs, (list) => {
              const runs = runsOf(rows, list.rows);
              const shown = runs.filter(({ schedule }) => !name || schedule === name);
              return calendarOf(shown, page.query);
            }),
          ),
          h("small", null, "At most the next 50 times of a schedule are shown."),
        ),
        schedules.render(),
      ];
    },
    changed: () => schedules.changed(),
  };
}
