// Shows node pools with their cost, and why each machine was added and is still there.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { to } from "../core/router.js";
import { actionButton } from "../parts/action.js";
import { badge, callout, facts, heading, section, whenLoaded } from "../parts/basics.js";
import { TableSearch } from "../parts/plain_table.js";

/**
 * @typedef {{id: string, type: string, state: string, price: number, provider_id: string,
 *   agent: string, reason: string, status: string}} PoolMachine
 * @typedef {{name: string, provider: string, machines_min: number, machines_max: number}} PoolSpec
 * @typedef {{spec: PoolSpec, state: string, machines: PoolMachine[], cost_per_hour: number,
 *   problems: string[], drained: string[], is_full: boolean}} Pool
 */

const PAUSE = 2_000;
const EMPTY = "No node pools. “cluster pools set FILE” creates one.";

/** @type {Record<string, string>} */
const COLOURS = { active: "running", joined: "running", unknown: "error" };

/** @param {string} state */
const stateBadge = (state) => badge(COLOURS[state] ?? "removing", "", state);

/** @param {number} price */
const priceText = (price) => String(Number(price.toPrecision(6)));

/** @type {import("../parts/plain_table.js").PlainColumn<PoolMachine>[]} */
const COLUMNS = [
  {
    label: "Machine",
    cell: ({ id, agent, provider_id: own }) => [
      agent ? h("a", { href: to`agents/${agent}` }, id) : id,
      h("small", null, own),
    ],
  },
  { label: "Type", style: "wide", cell: (machine) => machine.type },
  { label: "State", cell: ({ state, status }) => [stateBadge(state), h("small", null, status)] },
  { label: "Cost per hour", style: "wide", cell: (machine) => priceText(machine.price) },
  { label: "Added for", style: "wide", cell: (machine) => machine.reason },
];

/** @param {Pool} pool @param {import("../core/page.js").Page} page */
function pauseButton({ spec: { name }, state }, page) {
  const isPaused = state === "paused";
  const label = isPaused ? "Resume" : "Pause";
  const action = {
    label,
    right: "agents",
    path: path`pools/${name}/${label.toLowerCase()}`,
    done: `${name} is ${isPaused ? "active" : "paused"}.`,
    question: `${label} the pool ${name}?`,
    effect: "A paused pool adds and removes no machines.",
    isQuiet: true,
  };
  return actionButton(action, page);
}

/** @param {Pool} pool @param {TableSearch} search @param {import("../core/page.js").Page} page */
function poolSection(pool, search, page) {
  const { spec, machines } = pool;
  return section(
    spec.name,
    pool.problems.map((problem) => callout("bad", problem)),
    pool.drained.map((attribute) => callout("calm", `${attribute} is drained.`)),
    pool.is_full ? callout("wait", "Tasks wait because of machines_max.") : null,
    facts([
      ["State", [stateBadge(pool.state), " ", pauseButton(pool, page)]],
      ["Provider", spec.provider],
      ["Machines", `${machines.length} (${spec.machines_min} to ${spec.machines_max})`],
      ["Cost per hour", priceText(pool.cost_per_hour)],
    ]),
    search.table(`Machines of ${spec.name}`, machines, COLUMNS, "No machines."),
  );
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function poolsView(page) {
  /** @type {import("../core/watch.js").Watch<Pool[]>} */
  const watch = page.watch("pools", PAUSE);
  const search = new TableSearch(page);
  return {
    title: () => "Node pools",
    render: () => [
      heading({ title: "Node pools" }),
      search.field("Search machines"),
      whenLoaded(watch, (pools) =>
        pools.length === 0
          ? h("p", { class: "empty" }, EMPTY)
          : pools.map((pool) => poolSection(pool, search, page)),
      ),
    ],
  };
}
