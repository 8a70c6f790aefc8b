// Shows what a change would do: the master tries it on a copy of the cluster's state.
import { ApiError, get, path, post } from "../core/api.js";
import { h } from "../core/dom.js";
import { count } from "../core/format.js";
import { to } from "../core/router.js";
import { changesTable } from "./changes.js";

const SHOWN = 20;
const NAMED = 100; // Steps whose agents are shown with their host names.

/** @typedef {{action: string, job: string, task: string, from: string, to: string, why: string}} Step */
/** @typedef {{summary: string, steps: Step[], changes?: import("./changes.js").SpecChange[], names?: Record<string, string>}} Plan `names`: the hosts of agents. */

/**
 * Adds the host names of agents, which the master's answer lacks. Who may not see agents, or gets no
 * answer, has the plan without them.
 * @param {Plan} plan @returns {Promise<Plan>}
 */
export async function withNames(plan) {
  const ids = new Set(plan.steps.slice(0, NAMED).flatMap(({ from, to: target }) => [from, target]));
  ids.delete("");
  if (ids.size === 0) return plan;
  const wanted = encodeURIComponent([...ids].join(","));
  try {
    /** @type {List<Pick<AgentRow, "id" | "hostname">>} */
    const { rows } = await get(`agents?fields=id,hostname&limit=${ids.size}&id=${wanted}`);
    return { ...plan, names: Object.fromEntries(rows.map(({ id, hostname }) => [id, hostname])) };
  } catch {
    return plan;
  }
}

/**
 * "web, instance 1 of version 2", for the task web.2.main.0.1 of the job web.2
 * @param {Step} step
 */
function nameOf({ job, task }) {
  const [stage, index] = task.startsWith(`${job}.`) ? task.slice(job.length + 1).split(".") : [];
  if (index === undefined) return task || job;
  const number = Number(index) + 1;
  const service = /^(.+)\.(\d+)$/.exec(job);
  return service
    ? `${service[1]}, instance ${number} of version ${service[2]}`
    : `${job}, ${stage} ${number}`;
}

/** @param {Step} step @param {Record<string, string>} names */
function stepRow(step, names) {
  const { action, job, task, from, to: target, why } = step;
  const agent = (/** @type {string} */ id) =>
    h("a", { href: to`agents/${id}`, title: id }, names[id] || id);
  return h(
    "li",
    null,
    h("strong", null, action),
    h("span", { class: "name", title: task || job }, nameOf(step)),
    from ? [" from ", agent(from)] : null,
    target ? [action === "move" ? " to " : " on ", agent(target)] : null,
    why ? h("small", null, why) : null,
  );
}

/** @param {Plan} plan */
export function planOf({ summary, steps, changes = [], names = {} }) {
  const row = (/** @type {Step} */ step) => stepRow(step, names);
  return h(
    "div",
    { class: "plan" },
    h("p", null, summary || "Nothing would change."),
    changes.length > 0 ? changesTable(changes, "Now", "Planned") : null,
    steps.length > 0 ? h("ol", null, steps.slice(0, SHOWN).map(row)) : null,
    steps.length > SHOWN
      ? h(
          "details",
          null,
          h("summary", null, `${count(steps.length - SHOWN)} more steps`),
          h("ol", { start: SHOWN + 1 }, steps.slice(SHOWN).map(row)),
        )
      : null,
  );
}

/**
 * What ends when these agents are drained. The text says so if there can be no plan.
 * @param {string} agent
 */
export async function planOfDrain(agent) {
  try {
    return planOf(await withNames(await post(`plan?drain=${encodeURIComponent(agent)}`)));
  } catch (caught) {
    const why = caught instanceof ApiError ? caught.message : String(caught);
    return h("p", { class: "quiet" }, `There is no plan of the moves: ${why}`);
  }
}

/**
 * Names the volumes that work needs on this agent.
 * @param {string} agent
 */
export async function volumesAtRisk(agent) {
  /** @type {{volumes: {name: string, agent: string, needed_by: string}[]} | null} */
  const all = await get("volume-protection").catch(() => null);
  if (!all) return h("p", { class: "quiet" }, "It is unknown whether it has volumes.");
  const names = all.volumes
    .filter((one) => one.agent === agent && one.needed_by)
    .map((one) => `${one.name} of ${one.needed_by}`);
  if (names.length === 0) return null;
  return h(
    "p",
    null,
    `This is refused while it has the volumes ${names.join(", ")}. Move them, or restore them with “cluster replace-machine ${agent}”.`,
  );
}

/**
 * Names the outputs and logs that depend on this agent.
 * @param {string} agent
 */
export async function filesAtRisk(agent) {
  const status = await get(path`agents/${agent}/drain-status`).catch(() => null);
  if (!status) return h("p", { class: "quiet" }, "It is unknown whether it has files of jobs.");
  return status.job_files ? h("p", null, `Unless they have a copy, ${status.job_files} are lost.`) : null;
}
