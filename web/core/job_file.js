// Makes job files: from a form, and from a job that the cluster knows.
import { scalarsOf } from "./format.js";

/**
 * @typedef {object} ServiceForm What the form for services has; everything is text.
 * @property {string} name
 * @property {string} image
 * @property {string} command
 * @property {string} instances
 * @property {string} cpus
 * @property {string} mem
 * @property {string} port
 * @property {string} health The path of an HTTP health check.
 * @property {string} kind How a new version replaces the old one: "rolling", "canary" or "blue_green".
 */

/**
 * Texts in JSON and TOML are written alike, except for the character DEL.
 * @param {string} value
 */
const quoted = (value) => JSON.stringify(value).replaceAll("\x7f", "\\u007F");

/** @param {ServiceForm} form */
export function jobFileOf({ name, image, command, instances, cpus, mem, port, health, kind }) {
  const lines = [`name = ${quoted(name)}`, `kind = "service"`];
  if (name.includes("~")) lines.push(`project = ${quoted(name.split("~")[0])}`);
  if (image) lines.push(`image = ${quoted(image)}`);
  if (command) lines.push(`shell = ${quoted(command)}`);
  lines.push(`instances = ${instances}`, `cpus = ${cpus}`, `mem = ${mem}`);
  if (port) {
    // Without an image, the command listens on the port of the machine that it finds in PORT_HTTP.
    lines.push("", "[network]", image ? `ports = ["http=${port}"]` : `ports = [{ name = "http" }]`);
  }
  if (health) {
    lines.push(
      "",
      "[[checks]]",
      `kind = "http"`,
      `purpose = "readiness"`,
      `path = ${quoted(health)}`,
    );
  }
  if (kind !== "rolling") lines.push("", "[deployment]");
  if (kind === "canary")
    lines.push(
      `batches = ["1"]          # One new instance first ...`,
      `manual = true             # ... then somebody promotes it.`,
    );
  if (kind === "blue_green") lines.push(`kind = "blue_green"`);
  return `${lines.join("\n")}\n`;
}

/**
 * Returns the content of the file with which a version of a service can be deployed again.
 * @param {Job} job @param {ServiceSettings} settings @param {number} instances
 * @returns {Record<string, any>}
 */
export function jobFileAgain(job, settings, instances) {
  const [stage] = job.stages ?? [];
  const {
    command,
    argv,
    shell,
    environment = {},
    resources,
    kill_grace: grace,
    settings: of_tasks = {},
  } = stage ?? {};
  return withDefaultsSpelled({
    name: job.name,
    kind: "service",
    instances,
    ...(shell ? { shell } : argv ? { command: argv } : command ? { shell: command } : {}),
    ...(Object.keys(environment).length > 0 ? { env: environment } : {}),
    resources,
    ...(grace ? { kill_grace: grace } : {}),
    ...of_tasks,
    ...settings,
  });
}

/**
 * In the file of a project, a plain name and a missing network mode would mean that project's.
 * @param {Record<string, any>} file Its names are qualified, as the masters store them.
 */
function withDefaultsSpelled(file) {
  if (!file.project) return file;
  const spelled = (/** @type {string} */ name) => (name.includes("~") ? name : `default~${name}`);
  file.network = { mode: "host", ...file.network };
  file.depends_on &&= file.depends_on.map(spelled);
  file.allow_from &&= file.allow_from.map(spelled);
  file.placement &&= file.placement.map((/** @type {{rule: string, value: string}} */ one) =>
    ["near", "apart"].includes(one.rule) ? { ...one, value: spelled(one.value) } : one,
  );
  return file;
}

const USUAL_GRACE = "5s";

/** @param {unknown} a @param {unknown} b */
const isSame = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/**
 * Fills the form with the content of a job file. Also names the keys that the form cannot show.
 * @param {Record<string, any>} file @returns {{form: ServiceForm, missing: string[]}}
 */
export function formOf(file) {
  const { name, kind, instances, shell, command, image, resources, kill_grace: grace } = file;
  const { network, checks, deployment, ...others } = file;
  const { cpus = 0, mem = 0, ...more } = scalarsOf(resources ?? "");
  const [port] = network?.ports ?? [];
  const [check] = checks ?? [];
  const isCanary = isSame(deployment, { batches: ["1"], manual: true });
  const isBlueGreen = isSame(deployment, { kind: "blue_green" });
  const { kind: of_check, purpose, path, ...rest_of_check } = check ?? {};
  /** @type {Record<string, boolean>} What the form says itself, if it says everything. */
  const isShown = {
    name: true,
    project: true,
    kind: kind === "service",
    instances: true,
    shell: true,
    command: command === undefined,
    image: true,
    resources: Object.keys(more).length === 0,
    kill_grace: grace === USUAL_GRACE,
    network: (network?.ports ?? []).length === 1 && Object.keys(network).length === 1,
    checks:
      checks?.length === 1 &&
      of_check === "http" &&
      purpose === "readiness" &&
      isSame(rest_of_check, {}),
    deployment: isCanary || isBlueGreen,
  };
  return {
    form: {
      name,
      image: image ?? "",
      command: shell ?? (command ?? []).join(" "),
      instances: String(instances),
      cpus: String(cpus),
      mem: String(mem),
      port: port?.port ? String(port.port) : "",
      health: path ?? "",
      kind: isCanary ? "canary" : isBlueGreen ? "blue_green" : "rolling",
    },
    missing: Object.keys({ ...others, network, checks, deployment }).filter(
      (key) => file[key] !== undefined && !isShown[key],
    ),
  };
}
