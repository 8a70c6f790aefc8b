// One job: why it failed, its stages, its tasks, and when they ran.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, countOf, dateText, duration, resources } from "../core/format.js";
import { runOf } from "../core/runs.js";
import { to, withQuery } from "../core/router.js";
import { actionButton } from "../parts/action.js";
import { badge, callout, facts, heading, section, since, tabs, whenLoaded } from "../parts/basics.js";
import { Explanation } from "../parts/explanation.js";
import { failureText, JobHealth } from "../parts/health.js";
import { LastLines } from "../parts/last_lines.js";
import { StageGraph, conditionOf, stateOf } from "../parts/stage_graph.js";
import { Timeline } from "../parts/timeline.js";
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
  return (
    run &&
    h("a", { href: `${to`schedules`}?name=${encodeURIComponent(run.schedule)}` }, run.schedule)
  );
}

/** @param {string[]} jobs */
const listOf = (jobs) =>
  jobs.map((job, i) => [i > 0 ? ", " : "", h("a", { key: job, href: to`jobs/${job}` }, job)]);

/** @param {Job} job */
const canRetry = ({ kind, state }) => kind === "batch" && ["failed", "stopped"].includes(state);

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
    stage.command ? h("code", { class: "clipped", title: stage.command }, stage.command) : null,
    stage.resources ? h("small", null, `${resources(stage.resources)} for each task`) : null,
    timesOf(stage) ? h("small", null, timesOf(stage)) : null,
    progressBar(stage),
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
  const why = new Explanation(page, id);
  const lastLines = new LastLines(page);
  const health = new JobHealth(page);

  /** @param {Job} job */
  const healthOf = (job) => {
    health.follow([job]);
    return health.badge(job);
  };

  /** @param {Job} job */
  const scaleButton = (job) =>
    actionButton(
      {
        label: "Scale",
        right: "run",
        path: path`jobs/${id}/scale`,
        done: `${job.name || id} is being scaled.`,
        question: `Scale ${job.name || id}?`,
        effect: "Instances are added or stopped until there are this many.",
        input: {
          name: "instances",
          label: "Instances",
          type: "number",
          value: String(job.waiting + job.launched),
        },
        object: job,
      },
      page,
    );

  /** @param {Job} job */
  const stopButton = (job) =>
    actionButton(
      {
        label: "Stop",
        right: "run",
        path: path`jobs/${id}/stop`,
        done: `${job.name || id} is being stopped.`,
        question: `Stop ${job.name || id}?`,
        effect: `All its tasks end after their grace period (${countOf(job.launched, "task")} now). A stopped job cannot be continued; run it again instead.`,
        isDangerous: true,
        object: job,
      },
      page,
    );

  /** @param {Job} job */
  const retryButton = (job) =>
    actionButton(
      {
        label: "Retry",
        right: "run",
        path: path`jobs/${id}/retry`,
        done: `${job.name || id} continues.`,
        question: `Retry ${job.name || id}?`,
        effect: "What has not succeeded runs again, and so do the stages that come after it.",
        object: job,
      },
      page,
    );

  /** @param {Job} job @param {Stage} stage */
  const repeatButton = (job, stage) =>
    actionButton(
      {
        label: "Run again from here",
        right: "run",
        path: path`jobs/${id}/retry`,
        body: { stage: stage.name },
        done: `${job.name || id} continues with ${stage.name}.`,
        question: `Run ${stage.name} again?`,
        effect:
          "The stage and all that come after it run again, also what has succeeded. So does whatever else has not succeeded.",
        object: job,
      },
      page,
    );

  /**
   * Leads to the output that explains a failure. Only a task that is not repeated any more is one.
   * @param {Job} job
   */
  const explanation = (job) => {
    const last = failures.data?.rows[0];
    if (!job.message && !last) return null;
    const hasFailed = job.state === "failed" || job.failed > 0;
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
              ? `${last.name || last.id} ${failureText(last)}. `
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

  /**
   * The versions of a service change only with it.
   * @param {Job} job
   */
  const actionsOf = (job) => {
    if (job.service) return null;
    if (job.state !== "active") return canRetry(job) ? retryButton(job) : null;
    return [job.kind === "service" ? scaleButton(job) : null, stopButton(job)];
  };

  /** @param {Job} job */
  const stagesOf = (job) => {
    const { stages = [], kind, state } = job;
    const text = page.query.get("stage") ?? "";
    const chosen = /^\d+$/.test(text) && stages[Number(text)] ? Number(text) : null;
    const stage = chosen === null ? null : stages[chosen];
    const canRepeat = kind === "batch" && state !== "active";
    return section(
      "Stages",
      graph.render(stages, chosen),
      stage
        ? [
            detailsOf(stage, canRepeat ? repeatButton(job, stage) : null),
            h("p", null, h("a", { href: withQuery({ stage: "", offset: "" }) }, "Show all tasks")),
          ]
        : h("p", { class: "quiet" }, "Choose a stage to see its tasks."),
    );
  };

  /** @param {Job} job */
  const tasksOf = (job) => {
    const isTimeline = page.query.get("show") === "timeline";
    if (isTimeline) timeline ??= new Timeline(page, id);
    return [
      tabs(
        "Tasks",
        Object.entries({ "": "Tasks", timeline: "Timeline" }),
        isTimeline ? "timeline" : "",
        (show) => withQuery({ show }),
      ),
      isTimeline
        ? h(
            "section",
            { key: "timeline", class: "card", "aria-label": "Timeline" },
            timeline?.render(job),
          )
        : tasks.render(),
    ];
  };

  return {
    title: () => watch.data?.name || id,
    render: () => [
      heading({
        above: h("a", { href: to`jobs` }, "Jobs"),
        title: watch.data?.name || id,
        state: watch.data ? healthOf(watch.data) : null,
        actions: watch.data ? actionsOf(watch.data) : null,
      }),
      whenLoaded(
        watch,
        (job) => [
          explanation(job),
          job.waits_for?.length
            ? callout("wait", h("p", null, "Begins after ", listOf(job.waits_for)))
            : job.state === "active" && job.waiting > 0
              ? why.render(`${countOf(job.waiting, "task")} not launched yet.`)
              : null,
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
              ? section("Stages", detailsOf(job.stages[0]))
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
