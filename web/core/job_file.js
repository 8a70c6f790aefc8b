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

/** @param {string} word */
const quotedWord = (word) =>
  /^[^\s'"]+$/.test(word) ? word : `'${word.replaceAll("'", `'"'"'`)}'`;

/** @param {string} line Quotes keep words together, as in a shell. */
const wordsOf = (line) =>
  (line.match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? []).map((word) =>
    word.replace(/'([^']*)'|"([^"]*)"/g, "$1$2"),
  );

/** @param {Record<string, any>} file @returns {Record<string, any> | undefined} */
const httpCheckOf = (file) =>
  file.checks?.find((/** @type {{kind?: string}} */ one) => one.kind?.startsWith("http"));

/**
 * Fills the form with the content of a job file.
 * @param {Record<string, any>} file @returns {ServiceForm}
 */
export function formOf(file) {
  const { cpus = 0, mem = 0 } = { ...scalarsOf(file.resources ?? ""), ...file };
  const check = httpCheckOf(file);
  const { kind, manual } = file.deployment ?? {};
  return {
    name: file.name,
    image: file.image ?? "",
    command: file.shell ?? (file.command ?? []).map(quotedWord).join(" "),
    instances: String(file.instances),
    cpus: String(cpus),
    mem: String(mem),
    port: String(file.network?.ports?.[0]?.port || ""),
    health: check ? (check.path ?? "/") : "",
    kind: kind === "blue_green" ? kind : manual ? "canary" : "rolling",
  };
}

/** @param {Record<string, any>} file @param {"cpus" | "mem"} name @param {string} amount */
function setAmount(file, name, amount) {
  const others = (file.resources ?? "")
    .split(";")
    .filter((/** @type {string} */ part) => part !== "" && part.split(":")[0].trim() !== name);
  file.resources = [...others, `${name}:${amount}`].join(";");
  delete file[name];
}

/** @type {Record<keyof ServiceForm, (file: Record<string, any>, value: string) => void>} */
const EDITS = {
  name: (file, name) => Object.assign(file, { name }),
  image: (file, image) => Object.assign(file, { image: image || undefined }),
  command(file, line) {
    if (file.command) file.command = line ? wordsOf(line) : undefined;
    else file.shell = line || undefined;
  },
  instances: (file, count) => Object.assign(file, { instances: Number(count) }),
  cpus: (file, amount) => setAmount(file, "cpus", amount),
  mem: (file, amount) => setAmount(file, "mem", amount),
  port(file, port) {
    const [first = { name: "http" }, ...others] = file.network?.ports ?? [];
    const edited = file.image || first.port ? { ...first, port: Number(port) } : first;
    file.network = { ...file.network, ports: port ? [edited, ...others] : others };
  },
  health(file, path) {
    const check = httpCheckOf(file);
    const others = (file.checks ?? []).filter((/** @type {object} */ one) => one !== check);
    if (!path) file.checks = others;
    else if (check) check.path = path;
    else file.checks = [...others, { kind: "http", purpose: "readiness", path }];
  },
  kind(file, kind) {
    const usual = { kind: undefined, batches: undefined, manual: undefined };
    const own = kind === "canary" ? { batches: ["1"], manual: true } : {};
    file.deployment = { ...file.deployment, ...usual, ...(kind === "blue_green" ? { kind } : own) };
  },
};

/**
 * Returns the text of a job file, in which only those fields have changed that the form has.
 * @param {Record<string, any>} file @param {ServiceForm} form
 */
export function editedJobFile(file, form) {
  const before = formOf(file);
  const edited = structuredClone(file);
  for (const name of /** @type {(keyof ServiceForm)[]} */ (Object.keys(EDITS))) {
    if (form[name] !== before[name]) EDITS[name](edited, form[name]);
  }
  return `${JSON.stringify(edited, null, 2)}\n`;
}
