// The buttons that change a job, or one of its stages.
import { path } from "../core/api.js";
import { countOf } from "../core/format.js";
import { actionButton } from "../parts/action.js";

/** @typedef {import("../core/page.js").Page} Page */
/** @typedef {Partial<import("../parts/action.js").Action> & {label: string, verb: string, done: string}} Change */

/** @param {Job} job @param {Page} page @param {Change} change `done` follows the job's name. */
function buttonOf(job, page, { verb, done, ...more }) {
  const name = job.name || job.id;
  return actionButton(
    {
      right: "run",
      path: path`jobs/${job.id}/${verb}`,
      question: `${more.label} ${name}?`,
      effect: "",
      done: `${name} ${done}.`,
      object: job,
      ...more,
    },
    page,
  );
}

/**
 * Only the user knows what a clean-up or handler has undone, so a retry after one asks for that.
 * @param {Stage[]} stages @param {string[]} named These run again in any case.
 * @returns {Change["input"]}
 */
function choiceAfterCleanup(stages, named) {
  const work = stages.filter(({ when }) => when !== "ended" && when !== "failed");
  const cleanups = stages.filter((one) => !work.includes(one) && one.began_at).map(({ name }) => name);
  const first = work.filter(({ after }) => !after?.length).map(({ name }) => name);
  if (cleanups.length === 0 || !work.some(({ succeeded }) => succeeded > 0)) return undefined;
  if (cleanups.some((name) => named.includes(name)) || first.every((name) => named.includes(name))) return undefined;
  const listWith = (/** @type {string[]} */ names) => [...new Set([...named, ...names])].join(",");
  return {
    name: "stage",
    label: `${cleanups.join(", ")} may have undone stages that have succeeded`,
    value: "",
    choices: [
      { value: listWith(first), text: "Run all stages again" },
      { value: listWith(cleanups), text: "Keep them: their work is intact" },
    ],
  };
}

/** @param {Job} job @returns {Change[]} */
function changesOf({ kind, state, service, held, waiting, launched, stages = [] }) {
  if (service) return []; // The versions of a service change only with it.
  const hasCleanup = stages.some(({ when, outcome }) => when === "ended" && outcome === "open");
  if (state === "stopping") {
    if (kind !== "batch" || !stages.some(({ outcome }) => outcome === "open")) return [];
    const effect = "Its clean-up stages are stopped or skipped too.";
    return [{ label: "Abort", verb: "abort", done: "is being stopped", effect, isDangerous: true }];
  }
  if (state !== "active") {
    const effect = "What has not succeeded runs again, and so do the stages that come after it.";
    if (kind !== "batch" || state === "succeeded") return [];
    return [{ label: "Retry", verb: "retry", done: "continues", effect, input: choiceAfterCleanup(stages, []) }];
  }
  const afterwards = kind === "batch" ? "You can retry it later." : "It cannot be continued; run it again instead.";
  const stop = {
    label: "Stop",
    verb: "stop",
    done: "is being stopped",
    effect: `Its tasks end after their grace period (${countOf(launched, "task")} now). ${hasCleanup ? "Its clean-up stages still run. " : ""}${afterwards}`,
    isDangerous: true,
  };
  if (held) return [{ label: "Resume", verb: "resume", done: "continues", isHarmless: true }, stop];
  if (kind === "batch") return [{ label: "Hold", verb: "hold", done: "is held", isHarmless: true }, stop];
  const scale = {
    label: "Scale",
    verb: "scale",
    done: "is being scaled",
    effect: "Instances are added or stopped until there are this many.",
    input: { name: "instances", label: "Instances", type: "number", value: String(waiting + launched) },
  };
  return [scale, stop];
}

/** @param {Job} job @param {Page} page */
export const jobButtons = (job, page) => changesOf(job).map((change) => buttonOf(job, page, change));

/** @param {Job} job @param {Stage} stage @param {Page} page */
export function stageButton(job, { name, waiting, launched, settings = {} }, page) {
  if (job.kind !== "batch" || job.state === "stopping") return null;
  if (job.state === "active") {
    if (waiting === 0 || waiting + launched < 2 || settings.gang) return null;
    return buttonOf(job, page, {
      label: "Throttle",
      verb: "throttle",
      body: { stage: name },
      done: "has a new limit",
      effect: `At most this many tasks of stage ${name} run at once; 0 is no limit. Running tasks continue.`,
      input: { name: "running_max", label: "Tasks", type: "number", value: String(settings.running_max ?? 0) },
    });
  }
  if (job.stages?.length === 1) return null;
  return buttonOf(job, page, {
    label: "Run again from here",
    verb: "retry",
    body: { stage: name },
    input: choiceAfterCleanup(job.stages ?? [], [name]),
    done: `continues with ${name}`,
    question: `Run ${name} again?`,
    effect:
      "The stage and all that come after it run again, also what has succeeded. So does whatever else has not succeeded.",
  });
}
