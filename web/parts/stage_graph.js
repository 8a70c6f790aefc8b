// Shows the stages of a job from left to right, with lines to those that come after them.
//
// The Tab key reaches one stage; from there the arrow keys go to the others.
import { h } from "../core/dom.js";
import { count } from "../core/format.js";
import { withQuery } from "../core/router.js";
import { WIDTH, layoutOf } from "./graph_layout.js";

/** @typedef {import("./graph_layout.js").Place} Place */
/** @typedef {import("./graph_layout.js").Layout} Layout */

const ZOOM_MIN = 0.7; // Smaller text is hard to read.
const PADDING = 10;

/** Those that people look for come first. */
const STATES = ["failed", "stopped", "running", "waiting", "succeeded", "skipped"];

/**
 * A failed stage fails the others, too. These are shown as stopped, or as skipped if they had not
 * begun, so that the first one stands out.
 * @param {Stage} stage
 */
export function stateOf({
  outcome = "open",
  cause,
  began_at: began,
  launched,
  succeeded,
  waiting,
  failed,
}) {
  if (outcome === "failed" && cause) return "stopped";
  if (outcome === "failed" && failed === 0) return began || succeeded > 0 ? "stopped" : "skipped";
  if (outcome !== "open") return outcome;
  return launched > 0 || (succeeded > 0 && waiting > 0) ? "running" : "waiting";
}

/**
 * "after load and check, if one has failed"
 * @param {Stage} stage
 */
export function conditionOf({ after = [], when = "", settings = {} }) {
  if (after.length === 0) return "";
  const last = after[after.length - 1];
  const names =
    after.length > 8
      ? `${count(after.length)} stages`
      : [after.slice(0, -1).join(", "), last].filter(Boolean).join(" and ");
  const results = Object.entries(settings.run_if ?? {}).map(
    ([stage, result]) => `, if the result of ${stage} is “${result}”`,
  );
  const end = { failed: ", if one has failed", ended: ", also if one has failed" }[when] ?? "";
  return `after ${names}${end}${results.join("")}`;
}

/** @param {Stage} stage "running, 3 of 10 tasks" */
function progressText(stage) {
  const { launched, succeeded, waiting, failed } = stage;
  const all = launched + succeeded + waiting + failed;
  const state = stateOf(stage);
  if (all < 2 || state === "waiting" || state === "skipped") return state;
  return `${state}, ${succeeded < all ? `${count(succeeded)} of ` : ""}${count(all)} tasks`;
}

/** @param {Stage[]} stages "2 failed, 30 running" */
function statesText(stages) {
  const states = stages.map(stateOf);
  return STATES.map((state) => ({ state, number: states.filter((one) => one === state).length }))
    .filter(({ number }) => number > 0)
    .map(({ state, number }) => `${count(number)} ${state}`)
    .join(", ");
}

/** @param {Stage[]} stages "part-… (200)" */
function nameOf(stages) {
  const [{ name }] = stages;
  if (stages.length === 1) return name;
  let size = name.length;
  for (const one of stages) while (!one.name.startsWith(name.slice(0, size))) --size;
  const prefix = name.slice(0, size).replace(/\d+$/, "");
  return prefix ? `${prefix}… (${count(stages.length)})` : `${count(stages.length)} stages`;
}

/** @param {[Place, Place][]} lines */
export const pathOf = (lines) =>
  lines
    .map(([from, to]) => {
      const [begin, end] = [from.x + WIDTH, to.x];
      const [first, last] = [from, to].map(({ y, height }) => Math.round(y + height / 2));
      const middle = (begin + end) / 2;
      const passed = to.stages.length === 0 ? `H${end + WIDTH}` : "";
      return `M${begin} ${first}C${middle} ${first} ${middle} ${last} ${end} ${last}${passed}`;
    })
    .join("");

/**
 * The lines that begin or end at a place, also those that pass columns.
 * @param {Place} place
 */
const linesAt = (place) =>
  /** @type {const} */ (["before", "after"]).flatMap((side) => {
    /** @type {[Place, Place][]} */
    const lines = [];
    const open = [place];
    for (const one of open) {
      for (const other of one[side]) {
        lines.push(side === "after" ? [one, other] : [other, one]);
        if (other.stages.length === 0) open.push(other);
      }
    }
    return lines;
  });

/**
 * The place to which an arrow key leads: the next one in the column, or the nearest in another.
 * @param {Place[]} places @param {Place} from @param {string} key
 */
function neighbour(places, from, key) {
  const step = { ArrowLeft: -1, ArrowRight: 1 }[key] ?? 0;
  const isUp = key === "ArrowUp";
  const ways = places
    .filter(({ column, y }) => {
      if (column !== from.column + step) return false;
      return step !== 0 || (isUp ? y < from.y : y > from.y);
    })
    .map((place) => ({ place, way: Math.abs(place.y - from.y) }));
  return ways.sort((a, b) => a.way - b.way)[0]?.place;
}

export class StageGraph {
  /** @type {Layout | null} */
  #layout = null;
  #lines = "";
  /** @type {Place | null} The place that the Tab key reaches. */
  #reached = null;

  /**
   * The stages of a job stay the same; only their progress changes.
   * @param {Stage[]} stages @param {number | null} chosen
   */
  render(stages, chosen) {
    if (!this.#layout) {
      this.#layout = layoutOf(stages);
      this.#lines = pathOf(this.#layout.lines);
    }
    const { places, placeOf, hasAllLines } = this.#layout;
    const [width, height] = [this.#layout.width, Math.ceil(this.#layout.height)];
    const place = chosen === null ? null : placeOf[chosen];
    this.#reached ??= place ?? placeOf[byState([...stages.keys()], stages)[0]];
    return [
      h(
        "div",
        {
          class: "graph",
          created: (/** @type {HTMLElement} */ box) =>
            requestAnimationFrame(() => this.#scroll(box)),
          onkeydown: (/** @type {KeyboardEvent} */ event) => this.#onKey(event, places),
        },
        h(
          "div",
          { class: "sheet", style: { width: `${width}px`, height: `${height}px` } },
          h(
            "svg",
            { width, height, "aria-hidden": "true" },
            h("path", { d: this.#lines }),
            place ? h("path", { class: "chosen-lines", d: pathOf(linesAt(place)) }) : null,
          ),
          h(
            "ol",
            { "aria-label": "Stages" },
            places.map((one) => this.#place(one, stages, one === place)),
          ),
        ),
      ),
      hasAllLines ? null : h("small", null, "The longest connections are left out."),
      place && place.stages.length > 1 ? this.#members(place, stages, chosen) : null,
    ];
  }

  /** @param {Place} place @param {Stage[]} stages @param {boolean} isChosen */
  #place(place, stages, isChosen) {
    const numbers = byState(place.stages, stages);
    const own = place.stages.map((i) => stages[i]);
    const text = own.length > 1 ? statesText(own) : progressText(own[0]);
    return h(
      "li",
      {
        key: String(place.stages[0]),
        style: { left: `${place.x}px`, top: `${Math.round(place.y)}px` },
      },
      h(
        "a",
        {
          class: `outcome ${stateOf(stages[numbers[0]])}`,
          href: withQuery({ stage: String(numbers[0]), offset: "" }),
          title: [nameOf(own), text, own.length > 1 ? "" : conditionOf(own[0])]
            .filter(Boolean)
            .join(", "),
          "aria-current": isChosen ? "true" : null,
          tabindex: place === this.#reached ? "0" : "-1",
          onfocus: (/** @type {Event} */ event) => {
            const link = /** @type {HTMLElement} */ (event.currentTarget);
            link.closest("ol")?.querySelector("[tabindex='0']")?.setAttribute("tabindex", "-1");
            link.tabIndex = 0;
            this.#reached = place;
          },
        },
        h("span", { class: "name" }, nameOf(own)),
        h("small", null, text),
      ),
    );
  }

  /** @param {Place} place @param {Stage[]} stages @param {number | null} chosen */
  #members(place, stages, chosen) {
    return h(
      "ul",
      { class: "members", "aria-label": "Stages of the group" },
      byState(place.stages, stages).map((i) =>
        h(
          "li",
          { key: String(i) },
          h(
            "a",
            {
              class: `outcome ${stateOf(stages[i])}`,
              href: withQuery({ stage: String(i), offset: "" }),
              "aria-current": i === chosen ? "true" : null,
            },
            stages[i].name,
            h("span", { class: "unseen" }, ` ${stateOf(stages[i])}`),
          ),
        ),
      ),
    );
  }

  /**
   * Shrinks a graph that nearly fits. A larger one scrolls to the stage that matters most.
   * @param {HTMLElement} box
   */
  #scroll(box) {
    const fit = (box.clientWidth - PADDING) / /** @type {Layout} */ (this.#layout).width;
    const zoom = fit >= ZOOM_MIN ? Math.min(fit, 1) : 1;
    box.style.setProperty("--zoom", String(zoom));
    const { x, y, height } = /** @type {Place} */ (this.#reached);
    box.scrollTo(x - (box.clientWidth - WIDTH) / 2, y * zoom - (box.clientHeight - height) / 2);
  }

  /** @param {KeyboardEvent} event @param {Place[]} places */
  #onKey(event, places) {
    if (!event.key.startsWith("Arrow") || !this.#reached) return;
    event.preventDefault();
    const next = neighbour(places, this.#reached, event.key);
    const links = /** @type {HTMLElement} */ (event.currentTarget).querySelectorAll("a");
    if (next) links[places.indexOf(next)].focus();
  }
}

/** @param {number[]} numbers @param {Stage[]} stages */
function byState(numbers, stages) {
  const rank = (/** @type {number} */ i) => STATES.indexOf(stateOf(stages[i]));
  return [...numbers].sort((a, b) => rank(a) - rank(b));
}
