// Shows side by side what tasks reserve, what they use, and what best-effort tasks have reclaimed.
// A full machine is healthy, so these bars have no colour of warning.
import { h } from "../core/dom.js";
import { percent, resourceAmount, resourceName } from "../core/format.js";
import { section } from "./basics.js";

/** @type {[string, "used" | "measured" | "reclaimed", string][]} The API calls reservations `used`. */
const KINDS = [
  ["Reserved", "used", "Tasks have requested this"],
  ["Used", "measured", "Tasks really use this"],
  ["Reclaimed", "reclaimed", "Best-effort tasks hold this much of what others reserve and leave idle"],
];

/** @param {AgentRow} agent @param {"cpus" | "mem"} name @returns {Amount} */
export const amountOf = (agent, name) => ({
  name,
  total: agent[name],
  used: agent[`${name}_used`],
  measured: agent[`${name}_measured`],
  reclaimable: agent[`${name}_reclaimable`],
  reclaimed: agent[`${name}_reclaimed`],
});

/** @param {number} value @param {number} total */
const partOf = (value, total) => (total > 0 ? value / total : 0);

/** @param {number} part */
const bar = (part) => h("div", { class: "bar" }, h("div", { style: { "--part": Math.min(part, 1) } }));

/**
 * For a cell of a list.
 * @param {Amount} amount
 */
export const utilizationCell = (amount) =>
  h(
    "div",
    { class: "shares" },
    KINDS.map(([label, key]) => {
      const { name, total, [key]: value = 0 } = amount;
      const title = `${resourceAmount(name, value)} of ${resourceAmount(name, total)}`;
      const part = partOf(value, total);
      return h("div", { title }, percent(part), bar(part), h("small", null, label.toLowerCase()));
    }),
  );

/** @param {Amount} amount */
function rowOf(amount) {
  const { name, total, reclaimable } = amount;
  const isMeasured = name === "cpus" || name === "mem";
  const cells = KINDS.map(([, key]) => {
    const value = amount[key];
    if (value === undefined || (key !== "used" && !isMeasured)) return h("td", null, "–");
    const part = partOf(value, total);
    const room = key === "reclaimed" && reclaimable ? `; ${resourceAmount(name, reclaimable)} reclaimable` : "";
    return h("td", null, resourceAmount(name, value), bar(part), h("small", null, percent(part) + room));
  });
  const head = h("th", { scope: "row" }, resourceName(name), h("small", null, resourceAmount(name, total)));
  return h("tr", { key: name }, head, cells);
}

/** @param {Amount[]} amounts */
export function utilizationCard(amounts) {
  const heads = KINDS.map(([label, , title]) => h("th", { scope: "col", title }, label));
  return section(
    "Resources",
    h(
      "table",
      { class: "utilization" },
      h("thead", null, h("tr", null, h("th", { scope: "col" }, "Capacity"), heads)),
      h("tbody", null, amounts.map(rowOf)),
    ),
  );
}
