// A line chart of values over time. The heading shows the latest value, or the one that is pointed at.
import { h } from "../core/dom.js";
import { clockText, dateText, minuteText, timeText } from "../core/format.js";

const WIDTH = 600;
const HEIGHT = 120;
const HALF_DAY = 12 * 3600_000;

/**
 * The next round number, so that the scale of a chart seldom changes.
 * @param {number} value
 */
function roundUp(value) {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 2.5, 5, 10].find((step) => step * power >= value) ?? 10) * power;
}

/** @param {(number | null)[]} values @param {number} top */
function lineOf(values, top) {
  let path = "";
  let isOpen = false;
  const step = WIDTH / Math.max(1, values.length - 1);
  for (const [i, value] of values.entries()) {
    if (value === null) {
      isOpen = false;
      continue;
    }
    path += `${isOpen ? "L" : "M"}${(i * step).toFixed(1)} ${(HEIGHT * (1 - value / top)).toFixed(1)}`;
    if (!isOpen) path += "h0"; // A single value is a dot.
    isOpen = true;
  }
  return path;
}

/** @typedef {{at: number, kind: string, text: string}} Mark An event, drawn as a vertical line. */

/** @param {Mark} mark @param {number} part Its place, from 0 to 1. */
function markOf({ at, kind, text }, part) {
  if (part < 0 || part > 1) return null;
  const x = (part * WIDTH).toFixed(1);
  const title = h("title", null, `${dateText(at)}: ${text}`);
  return h("line", { x1: x, x2: x, y1: 0, y2: HEIGHT, class: `mark ${kind}` }, title);
}

/**
 * @typedef {object} ChartData
 * @property {string} title
 * @property {string} help
 * @property {(number | null)[]} values
 * @property {(number | null)[]} [limits] A dashed line to compare the values with.
 * @property {Mark[]} [marks]
 * @property {number} begins The time of the first value.
 * @property {number} interval In milliseconds.
 * @property {(value: number) => string} text
 */

export class Chart {
  #redraw;
  #pointed = -1;

  /** @param {import("../core/page.js").Page} page */
  constructor(page) {
    this.#redraw = () => page.redraw();
  }

  /** @param {ChartData} data */
  render({ title, help, values, limits = [], marks = [], begins, interval, text }) {
    const known = values.flatMap((value) => value ?? []);
    const top = roundUp(Math.max(0, ...known, ...limits.map(Number)));
    const span = interval * (values.length - 1);
    const when = span > HALF_DAY ? minuteText : clockText;
    const line = lineOf(values, top);
    const latest = known.at(-1);
    const pointed = values[this.#pointed] ?? null;
    const shown = pointed ?? latest ?? null;
    const index = pointed === null ? values.lastIndexOf(shown) : this.#pointed;
    const isNow = pointed === null && index >= values.length - 3;
    const limit = limits[index];
    const x = (this.#pointed * WIDTH) / Math.max(1, values.length - 1);
    const summary =
      latest === undefined
        ? "no values yet"
        : `now ${text(latest)}, between ${text(Math.min(...known))} and ${text(Math.max(...known))}`;
    return h(
      "figure",
      { class: "chart" },
      h(
        "figcaption",
        { title: help },
        h("span", null, title),
        h("strong", null, shown === null ? "–" : text(shown)),
        h(
          "small",
          null,
          limit ? `of ${text(limit)} ` : "",
          isNow ? "now" : `at ${when(begins + index * interval)}`,
        ),
      ),
      h(
        "div",
        { class: "plot" },
        h("span", { class: "top", "aria-hidden": "true" }, text(top)),
        h(
          "svg",
          {
            viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
            preserveAspectRatio: "none",
            role: "img",
            "aria-label": `${title}: ${summary}`,
            onpointermove: (/** @type {PointerEvent} */ event) => this.#point(event, values.length),
            onpointerleave: () => this.#leave(),
          },
          h("line", { x1: 0, x2: WIDTH, y1: HEIGHT / 2, y2: HEIGHT / 2, class: "grid" }),
          marks.map((mark) => markOf(mark, (mark.at - begins) / span)),
          limits.length > 0 ? h("path", { d: lineOf(limits, top), class: "limit" }) : null,
          h("path", { d: line, class: "line" }),
          pointed === null
            ? null
            : h("line", { x1: x, x2: x, y1: 0, y2: HEIGHT, class: "pointer" }),
        ),
      ),
      h(
        "div",
        { class: "times", "aria-hidden": "true" },
        h("span", null, when(begins)),
        h("span", null, (span > HALF_DAY ? minuteText : timeText)(begins + span)),
      ),
    );
  }

  /** @param {PointerEvent} event @param {number} size */
  #point(event, size) {
    const box = /** @type {Element} */ (event.currentTarget).getBoundingClientRect();
    this.#pointed = Math.round(((event.clientX - box.left) / box.width) * (size - 1));
    this.#redraw();
  }

  #leave() {
    this.#pointed = -1;
    this.#redraw();
  }
}
