// Says how well jobs are, and why tasks have failed. Green means that something does its work.
import { count } from "../core/format.js";
import { badge } from "./basics.js";

/** @param {TaskRow} task */
export const isOutOfMemory = ({ reason }) => reason === "memory_limit" || reason === "machine_memory";

/**
 * "sweep (input 3)"
 * @param {TaskRow} task
 */
export const taskName = ({ id, name, input }) => `${name || id}${input ? ` (input ${input})` : ""}`;

/** @param {JobRow} job */
export const jobState = ({ state, held }) => (held && state === "active" ? "held" : state);

/**
 * Continues a sentence that begins with the name of a failed task.
 * @param {TaskRow} task
 */
export function failureText(task) {
  if (task.reason === "memory_limit") return "ran out of memory at its limit";
  if (task.reason === "machine_memory") return "was killed because its machine ran out of memory";
  if (task.reason && task.why) return `failed (${task.why})`;
  return task.exit === null ? "failed" : `failed with exit code ${task.exit}`;
}

/**
 * The job of a service's version has the id SERVICE.VERSION.
 * @param {JobRow} job
 */
function versionOf({ id, kind, state }) {
  const parts = kind === "service" && state === "active" ? /^(.+)\.(\d+)$/.exec(id) : null;
  return parts && { name: parts[1], version: Number(parts[2]) };
}

/** @param {ServiceRow} service @param {number} version */
function versionBadge(service, version) {
  const { wanted = 0, ready = 0 } = service.counts.find((one) => one.version === version) ?? {};
  const isNext = version === service.next;
  if (wanted === 0) {
    if (isNext) return badge("starting", "", "deploying");
    if (version === service.version) return badge("stopped", "", "scaled to 0");
    const isRolledBack = version > service.version && service.deployment === "rolled_back";
    return isRolledBack ? badge("waiting", "", "rolled back") : badge("stopped", "", "not in use");
  }
  if (ready >= wanted && service.problem) return badge("failed", "", "crash loop");
  const like = ready >= wanted ? "running" : ready > 0 || isNext ? "waiting" : "failed";
  return badge(like, "", `${count(ready)} of ${count(wanted)} ready`);
}

/** Only services know which instances are ready, so this watches those of the jobs on a page. */
export class JobHealth {
  #page;
  /** @type {import("../core/watch.js").Watch<List<ServiceRow>> | null} */
  #services = null;

  /** @param {import("../core/page.js").Page} page */
  constructor(page) {
    this.#page = page;
  }

  /** @param {JobRow[]} jobs */
  follow(jobs) {
    const names = [...new Set(jobs.flatMap((job) => versionOf(job)?.name ?? []))].sort();
    if (names.length === 0) return;
    const path = `services?limit=${names.length}&name=${encodeURIComponent(names.join(","))}`;
    this.#services ??= this.#page.watch(path);
    this.#services.setPath(path);
  }

  /** @param {JobRow} job */
  badge(job) {
    if (jobState(job) !== "active") return badge(jobState(job));
    const own = versionOf(job);
    const service = this.#services?.data?.rows.find(({ name }) => name === own?.name);
    if (own && service) return versionBadge(service, own.version);
    if (job.launched === 0 && job.waiting > 0) return badge("waiting");
    if (job.kind === "service") return badge("unknown", "", "active");
    return job.failed > 0 ? badge("waiting", `${count(job.failed)} failed`, "active") : badge("active");
  }
}
