// Small parts that most views use.
import { h } from "../core/dom.js";
import { age, dateText } from "../core/format.js";

/** @type {Record<string, string>} What a state means for the person who reads it. */
const TONES = {
  running: "good",
  active: "good",
  registered: "good",
  connected: "good",
  waiting: "wait",
  staging: "wait",
  starting: "wait",
  killing: "wait",
  stopping: "wait",
  draining: "wait",
  drained: "wait",
  deactivated: "wait",
  paused: "wait",
  held: "wait",
  overdue: "wait",
  removing: "wait",
  failed: "bad",
  refused: "bad",
  error: "bad",
  lost: "bad",
  dropped: "bad",
  unreachable: "bad",
  disconnected: "bad",
};

/** @param {string} state */
export const toneOf = (state) => TONES[state] ?? "calm";

/** @param {string} state @param {string} [note] @param {string} [text] What to say in place of the state. */
export function badge(state, note, text = state) {
  return h("span", { class: `badge ${toneOf(state)}` }, note ? `${text}, ${note}` : text);
}

/** @param {{state: string, reason: string, ready: boolean | null, healthy: boolean | null}} task */
export function taskBadge(task) {
  if (task.state === "failed" && task.reason === "evicted") return badge("evicted");
  if (task.state !== "running") return badge(task.state);
  if (task.healthy === false) return badge("failed", "unhealthy", "running");
  return task.ready === false ? badge("waiting", "not ready", "running") : badge("running");
}

/**
 * Links to the parts of a view.
 * @param {string} label @param {[string, string][]} parts Their names and labels.
 * @param {string} chosen @param {(name: string) => string} linkOf
 */
export function tabs(label, parts, chosen, linkOf) {
  return h(
    "nav",
    { class: "tabs", "aria-label": label },
    parts.map(([name, text]) =>
      h("a", { key: name, href: linkOf(name), "aria-current": name === chosen && "page" }, text),
    ),
  );
}

/**
 * The age of something; its exact time appears when one points at it.
 * @param {string | null | undefined} at
 */
export function since(at) {
  if (!at) return "–";
  return h("time", { datetime: at, title: dateText(at), "data-age": true }, age(at));
}

// Ages grow while nothing else changes.
window.setInterval(() => {
  for (const time of document.querySelectorAll("time[data-age]")) {
    const text = age(time.getAttribute("datetime") ?? "");
    if (time.firstChild && time.firstChild.nodeValue !== text) time.firstChild.nodeValue = text;
  }
}, 10_000);

/**
 * The heading of a view, with a way back and what one can do here.
 * @param {{title: Content, above?: Content, state?: Content, actions?: Content}} parts
 */
export function heading({ title, above, state, actions }) {
  return h(
    "div",
    { class: "heading" },
    above ? h("p", { class: "above" }, above) : null,
    h(
      "div",
      { class: "line" },
      h("h1", { tabindex: "-1" }, title),
      state,
      actions ? h("div", { class: "actions" }, actions) : null,
    ),
  );
}

/**
 * Names with their values; those without a value are left out.
 * @param {[string, Content][]} rows
 */
export function facts(rows) {
  return h(
    "dl",
    { class: "facts" },
    rows
      .filter(([, value]) => value !== null && value !== "" && value !== undefined)
      .map(([name, value]) => h("div", { key: name }, h("dt", null, name), h("dd", null, value))),
  );
}

/** @param {"good" | "wait" | "bad" | "calm"} tone @param {...Content} content */
export function callout(tone, ...content) {
  return h("div", { class: `callout ${tone}` }, ...content);
}

/**
 * Shows how much of something is used.
 * @param {{label: string, part: number, text: string}} values
 */
export function meter({ label, part, text }) {
  const shown = Math.min(Math.max(part, 0), 1);
  return h(
    "div",
    { class: "meter" },
    h("span", { class: "label" }, label),
    h("span", { class: "amount" }, text),
    h(
      "div",
      {
        class: part > 0.9 ? "bar full" : "bar",
        role: "meter",
        "aria-label": label,
        "aria-valuemin": "0",
        "aria-valuemax": "100",
        "aria-valuenow": String(Math.round(shown * 100)),
        "aria-valuetext": text,
      },
      h("div", { style: { "--part": shown } }),
    ),
  );
}

/** @param {string} title @param {...Content} content */
export function section(title, ...content) {
  return h("section", { class: "card", "aria-label": title }, h("h2", null, title), ...content);
}

/**
 * Shows data that a watch has, or says why there is none.
 * @template Data
 * @param {import("../core/watch.js").Watch<Data>} watch @param {(data: Data) => Content} show
 * @param {string} [missing] What to say if the object does not exist.
 * @returns {Content}
 */
export function whenLoaded(watch, show, missing) {
  if (watch.data !== null) return show(watch.data);
  const error = watch.error;
  if (!error) return h("p", { class: "loading", role: "status" }, "Loading …");
  if (error.status === 404 && missing) return callout("calm", h("p", null, missing));
  return callout("bad", h("p", null, error.message), adviceFor(error));
}

/** @param {import("../core/api.js").ApiError} error */
export function adviceFor(error) {
  if (error.status === 403) {
    return h(
      "p",
      null,
      error.right ? `You lack the permission “${error.right}”. ` : "",
      "An administrator can grant it: cluster rights --help.",
    );
  }
  if (error.status === 0 || error.status === 503) {
    return h(
      "p",
      null,
      "The page retries automatically. If this lasts, run “cluster doctor” on a master's machine.",
    );
  }
  return null;
}
