// Texts for numbers, sizes, times and resources.

const counts = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const amounts = new Intl.NumberFormat("en", { maximumFractionDigits: 2 });
/** @type {Intl.DateTimeFormatOptions} */
const time = { hour: "2-digit", minute: "2-digit", second: "2-digit", timeZoneName: "short" };
const clock = new Intl.DateTimeFormat("en-GB", time);
const shortClock = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const dayClock = new Intl.DateTimeFormat("en-GB", { timeStyle: "short" });
const day = new Intl.DateTimeFormat("en-GB", { weekday: "short", day: "numeric", month: "short" });
const calendar = new Intl.DateTimeFormat("en-GB", {
  day: "numeric",
  month: "short",
  year: "numeric",
  ...time,
});

/** @param {number} number */
export const count = (number) => counts.format(number);

/** @param {number} number */
export const amount = (number) => (number < 1000 ? amounts : counts).format(number);

/**
 * "3 tasks", "1 task"
 * @param {number} number @param {string} noun
 */
export const countOf = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

/** @param {string} text */
export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {number} bytes */
export function size(bytes) {
  const units = ["B", "KB", "MB", "GB", "TB", "PB"];
  let unit = 0;
  while (bytes >= 1000 && unit < units.length - 1) {
    bytes /= 1024;
    ++unit;
  }
  const digits = unit > 0 && bytes < 9.95 ? 1 : 0;
  return `${Number(bytes.toFixed(digits))} ${units[unit]}`;
}

/**
 * "12.4%"
 * @param {number} part
 */
export const percent = (part) => `${(part * 100).toFixed(part > 0 && part < 0.0995 ? 1 : 0)}%`;

/**
 * "4 min 12 s"
 * @param {number} seconds
 */
export function duration(seconds) {
  if (seconds < 0.001) return "0 s";
  if (seconds < 1) return `${Math.round(seconds * 1000)} ms`;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  if (seconds < 60) return `${Math.round(seconds)} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min ${Math.round(seconds % 60)} s`;
  const hours = Math.floor(minutes / 60);
  return hours < 24
    ? `${hours} h ${minutes % 60} min`
    : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

/**
 * "5 min" since this time.
 * @param {string | number} at
 */
export function age(at) {
  const seconds = Math.max(0, (Date.now() - new Date(at).getTime()) / 1000);
  if (seconds < 60) return `${Math.floor(seconds)} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86_400)} d`;
}

/**
 * "14:02:07 CET"
 * @param {string | number} at
 */
export const timeText = (at) => clock.format(new Date(at));

/**
 * "14:02:07", for lists of times whose heading says the zone.
 * @param {string | number} at
 */
export const clockText = (at) => shortClock.format(new Date(at));

/**
 * "14:02"
 * @param {string | number} at
 */
export const minuteText = (at) => dayClock.format(new Date(at));

/**
 * "Sun 20 Dec"
 * @param {string | number} at
 */
export const dayText = (at) => day.format(new Date(at)).replace(",", "");

/** "CET" */
export const zoneText = () =>
  clock.formatToParts(new Date()).find(({ type }) => type === "timeZoneName")?.value ?? "";

/**
 * "20 Dec 2026, 14:02:07 CET"
 * @param {string | number} at
 */
export const dateText = (at) => calendar.format(new Date(at));

/** @type {Record<string, [string, (value: number) => string]>} */
const RESOURCES = {
  cpus: ["CPUs", amount],
  mem: ["memory", (megabytes) => size(megabytes * 1024 * 1024)],
  disk: ["disk", (megabytes) => size(megabytes * 1024 * 1024)],
  gpus: ["GPUs", amount],
};

/** @param {string} name */
export const resourceName = (name) => RESOURCES[name]?.[0] ?? name;

/** @param {string} name @param {number} value */
export const resourceAmount = (name, value) => (RESOURCES[name]?.[1] ?? amount)(value);

/**
 * Returns the scalars of "cpus:1;mem:64;ports:[31000-31001]".
 * @param {string} text
 */
export function scalarsOf(text) {
  /** @type {Record<string, number>} */
  const scalars = {};
  for (const part of text.split(";")) {
    const colon = part.indexOf(":");
    const value = Number(part.slice(colon + 1));
    if (colon > 0 && !Number.isNaN(value)) scalars[part.slice(0, colon).trim()] = value;
  }
  return scalars;
}

/**
 * "1 CPU, 64 MB, ports 31000-31001"
 * @param {string} text
 */
export function resources(text) {
  return text
    .split(";")
    .filter(Boolean)
    .map((part) => {
      const colon = part.indexOf(":");
      const name = part.slice(0, colon).trim();
      const value = part.slice(colon + 1).trim();
      const number = Number(value);
      if (Number.isNaN(number)) {
        const ranges = value.replace(/^[[{]|[\]}]$/g, "").replace(/\b(\d+)-\1\b/g, "$1");
        return `${name === "ports" && /^\d+$/.test(ranges) ? "port" : name} ${ranges}`;
      }
      if (name === "cpus" && number === 1) return "1 CPU";
      if (name === "mem") return resourceAmount(name, number);
      return `${resourceAmount(name, number)} ${resourceName(name)}`;
    })
    .join(", ");
}
