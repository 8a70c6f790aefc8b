// One job: why it failed, its stages, and its tasks with their times, logs and results.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, countOf, dateText, duration, resources } from "../core/format.js";
import { runOf, scheduleLink } from "../core/runs.js";
import { to, withQuery } from "../core/router.js";
import { badge, callout, facts, heading, section, since, tabs, whenLoaded } from "../parts/basics.js";
import { Explanation } from "../parts/explanation.js";
import { failureText, JobHealth, taskName } from "../parts/health.js";
import { LastLines } from "../parts/last_lines.js";
import { LogSearch } from "../parts/log_search.js";
import { Results } from "../parts/results.js";
import { StageGraph, conditionOf, stateOf } from "../parts/stage_graph.js";
import { Timeline } from "../parts/timeline.js";
import { jobButtons, stageButton } from "./job_actions.js";
import { progressBar } from "./jobs.js";
import { taskList } from "./tasks.js";
import { outputLink } from "./task_parts.js";

/**
 * A job without a role has everybody's.
 * @param {Job} job
 */
const roleOf = ({ role }) =>
  !role || role === "*" ? null : h("a", { href: to`roles` }, role.replaceAll(",", ", "));

/** @param {Job} job */
function scheduleOf(job) {
  const run = runOf(job);
  return run && h("a", { href: scheduleLink(run.schedule) }, run.schedule);
}

/** @param {string[]} jobs */
const listOf = (jobs) =>
  jobs.map((job, i) => [i > 0 ? ", " : "", h("a", { key: job, href: to`jobs/${job}` }, job)]);

const TABS = { "": "Tasks", timeline: "Timeline", logs: "Logs", results: "Results" };

/** @type {Record<string, string>} */
const CAUSES = {
  failure: "another stage failed",
  time_limit: "the job reached its time limit",
  stop: "the job was stopped",
  dependency: "a job before it did not end as required",
};

/** @param {Stage} stage */
function causeOf(stage) {
  const cause = CAUSES[stage.cause ?? ""];
  return cause ? h("small", null, `${stateOf(stage)} because ${cause}`) : null;
}

/** @param {Stage} stage */
function timesOf(stage) {
  const { began_at: began, ended_at: ended } = stage;
  if (stateOf(stage) === "skipped") return "";
  if (!began) return ended ? `ended ${dateText(ended)}` : "";
  const seconds =
    ((ended ? new Date(ended).getTime() : Date.now()) - new Date(began).getTime()) / 1000;
  return `began ${dateText(began)}, ${ended ? "took" : "runs for"} ${duration(seconds)}`;
}

/**
 * @param {Stage} stage
 * @param {Content} [action]
 */
const detailsOf = (stage, action) =>
  h(
    "div",
    { class: "stage" },
    h("h3", null, stage.name || "The only stage", " ", badge(stateOf(stage))),
    conditionOf(stage) ? h("small", null, conditionOf(stage)) : null,
    causeOf(stage),
    stage.command ? h("code", { class: "clipped", title: stage.command }, stage.command) : null,
    stage.resources ? h("small", null, `${resources(stage.resources)} for each task`) : null,
    timesOf(stage) ? h("small", null, timesOf(stage)) : null,
    stage.settings?.running_max ? h("small", null, `at most ${countOf(stage.settings.running_max, "task")} at once`) : null,
    stateOf(stage) === "skipped" ? null : progressBar(stage),
    stage.result ? [h("small", null, "Result"), h("pre", { tabindex: "0" }, stage.result)] : null,
    action,
  );

/** @param {import("../core/page.js").Page} page @returns {View} */
export function jobView(page) {
  const { id } = page.params;
  /** @type {import("../core/watch.js").Watch<Job>} */
  const watch = page.watch(path`jobs/${id}`);
  /** @type {import("../core/watch.js").Watch<List<TaskRow>>} */
  const failures = page.watch(
    `tasks?limit=1&state=failed&sort=updated&order=desc&job=${encodeURIComponent(id)}`,
  );
  const tasks = taskList(
    page,
    { job: id },
    "No task of this job is known any more.",
    (number) => watch.data?.stages?.[Number(number)]?.name,
  );
  const graph = new StageGraph();
  /** @type {Timeline | null} */
  let timeline = null;
  /** @type {LogSearch | null} */
  let logs = null;
  /** @type {Results | null} */
  let results = null;
  const why = new Explanation(page, id);
  const lastLines = new LastLines(page);
  const health = new JobHealth(page);

  /** @param {Job} job */
  const healthOf = (job) => {
    health.follow([job]);
    return health.badge(job);
  };

  /**
   * Leads to the output that explains a failure. Only a task that is not repeated any more is one.
   * @param {Job} job
   */
  const explanation = (job) => {
    const last = failures.data?.rows[0];
    if (!job.message && !last) return null;
    const hasFailed = job.state === "failed" || (job.state !== "skipped" && job.failed > 0);
    const attempts = countOf(Math.max(job.failures, 1), "attempt");
    const isRepeated = hasFailed && job.message?.endsWith(`failed once: exit code ${last?.exit}`);
    return callout(
      hasFailed ? "bad" : "calm",
      job.message && !isRepeated ? h("p", null, job.message) : null,
      last
        ? h(
            "p",
            null,
            hasFailed
              ? `${taskName(last)} ${failureText(last)}. `
              : `${attempts} failed and ${job.failures > 1 ? "were" : "was"} repeated. `,
            h(
              "a",
              { href: outputLink(last) },
              hasFailed ? "Read its output" : "Read the output of the last one",
            ),
          )
        : null,
      last && hasFailed ? lastLines.render(last) : null,
    );
  };

  /** @param {Job} job */
  const waitOf = (job) => {
    if (job.state !== "active") return null;
    if (job.held) return callout("wait", h("p", null, "No further task starts until the job is resumed. Running tasks continue."));
    if (job.waits_for?.length) return callout("wait", h("p", null, "Begins after ", listOf(job.waits_for)));
    return job.waiting > 0 ? why.render(`${countOf(job.waiting, "task")} not launched yet.`, { needsReasons: true }) : null;
  };

  /** @param {Job} job */
  const stagesOf = (job) => {
    const { stages = [] } = job;
    const text = page.query.get("stage") ?? "";
    const chosen = /^\d+$/.test(text) && stages[Number(text)] ? Number(text) : null;
    const stage = chosen === null ? null : stages[chosen];
    return section(
      "Stages",
      graph.render(stages, chosen),
      stage
        ? [
            detailsOf(stage, stageButton(job, stage, page)),
            h("p", null, h("a", { href: withQuery({ stage: "", offset: "" }) }, "Show all tasks")),
          ]
        : h("p", { class: "quiet" }, "Choose a stage to see its tasks."),
    );
  };

  /** @param {string} tab @param {Job} job */
  const contentOf = (tab, job) => {
    if (tab === "") return tasks.render();
    if (tab === "results") return h("div", { key: tab, class: "row-list" }, (results ??= new Results(page, job)).render(job));
    const isLogs = tab === "logs";
    return h(
      "section",
      { key: tab, class: "card", "aria-label": isLogs ? "Logs" : "Timeline" },
      isLogs ? (logs ??= new LogSearch(page, { name: id }, 0)).render() : (timeline ??= new Timeline(page, id)).render(job),
    );
  };

  /** @param {Job} job */
  const tasksOf = (job) => {
    const wanted = page.query.get("show") ?? "";
    const tab = Object.hasOwn(TABS, wanted) ? wanted : "";
    if (tab !== "logs") {
      logs?.close();
      logs = null;
    }
    return [tabs("Parts of the job", Object.entries(TABS), tab, (show) => withQuery({ show })), contentOf(tab, job)];
  };

  return {
    title: () => watch.data?.name || id,
    render: () => [
      heading({
        above: h("a", { href: to`jobs` }, "Jobs"),
        title: watch.data?.name || id,
        state: watch.data ? healthOf(watch.data) : null,
        actions: watch.data ? jobButtons(watch.data, page) : null,
      }),
      whenLoaded(
        watch,
        (job) => [
          explanation(job),
          waitOf(job),
          h(
            "div",
            { class: "columns" },
            h(
              "section",
              { class: "card", "aria-label": "Details" },
              facts([
                ["Kind", job.kind],
                [
                  "Service",
                  job.service
                    ? [
                        h("a", { href: to`services/${job.service}` }, job.service),
                        `, version ${job.version}`,
                      ]
                    : null,
                ],
                ["Schedule", scheduleOf(job)],
                ["Role", roleOf(job)],
                ["Class", job.class ?? null],
                ["Priority", job.priority ? count(job.priority) : null],
                ["Submitted", [dateText(job.submitted), " (", since(job.submitted), " ago)"]],
                ["Ended", job.ended ? dateText(job.ended) : null],
                ["Deadline", job.settings?.deadline ?? null],
                ["Time limit", job.settings?.job_time_max ?? null],
                ["Launches", count(job.launches)],
                ["Failures", job.failures ? count(job.failures) : null],
                ["Lost with agents", job.losses ? count(job.losses) : null],
                ["Id", h("code", null, job.id)],
              ]),
            ),
            job.stages?.length === 1
              ? section("Stages", detailsOf(job.stages[0], stageButton(job, job.stages[0], page)))
              : section("Progress", progressBar(job)),
          ),
          (job.stages?.length ?? 0) > 1 ? stagesOf(job) : null,
          job.kind === "batch" ? tasksOf(job) : [h("h2", null, "Tasks"), tasks.render()],
        ],
        "There is no such job. The masters remember the latest jobs that ended; this one may be too old.",
      ),
    ],
    changed: () => {
      tasks.changed();
      timeline?.changed();
    },
  };
}
