// Reads the traces of schedules in jobs and messages: the id of a run is "report.20260131T020000Z".
import { to } from "./router.js";

/**
 * Returns the schedule and the nominal time of a run; null for other jobs.
 * @param {{id: string, name: string}} job
 */
export function runOf({ id, name }) {
  if (!name || !id.startsWith(`${name}.`)) return null;
  const time = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/.exec(id.slice(name.length + 1));
  if (!time) return null;
  const [, year, month, day, hour, minute, second] = time;
  return { schedule: name, at: Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`) };
}

/**
 * Returns "report" for the id of one of its runs.
 * @param {string} id
 */
export const scheduleOfRun = (id) => /^(.+)\.\d{8}T\d{6}Z$/.exec(id)?.[1];

/** @param {string} name */
export const scheduleLink = (name) => `${to`schedules`}?name=${encodeURIComponent(name)}`;

/**
 * Returns the latest time at which a schedule started no run, and why.
 * @param {string} message "no run at 2026-01-31T02:00:00Z: the run before it went on"
 */
export function skippedOf(message) {
  const found = /^no run at (\S+Z): (.*)$/.exec(message);
  return found && { at: Date.parse(found[1]), why: found[2] };
}
