// The roles that share the cluster: what each uses, what it is guaranteed and limited to, and what its
// weight entitles it to.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import {
  amount,
  count,
  dateText,
  percent,
  resourceAmount,
  resourceName,
  resources,
  scalarsOf,
} from "../core/format.js";
import { to } from "../core/router.js";
import { session } from "../core/session.js";
import { actionButton } from "../parts/action.js";
import { heading, section, whenLoaded } from "../parts/basics.js";
import { Chart } from "../parts/chart.js";

const CHARTS_MAX = 12;
const METRIC = "cluster_master_role_share";

/** @param {string} role The role in which this one lies: "eng" for "eng/search". */
const around = (role) => role.slice(0, Math.max(0, role.lastIndexOf("/")));

/**
 * The part of the cluster that the role gets if all want more than they have. Roles compete with
 * those that lie in the same role.
 * @param {RoleRow} role @param {RoleRow[]} rows @returns {number}
 */
function fairShare(role, rows) {
  const weights = rows
    .filter(({ name }) => around(name) === around(role.name))
    .filter((other) => other.frameworks > 0 || other.tasks > 0 || other === role)
    .reduce((sum, other) => sum + other.weight, 0);
  const outer = rows.find(({ name }) => name === around(role.name));
  return (role.weight / weights) * (outer ? fairShare(outer, rows) : 1);
}

/**
 * A bar with a line at a place that matters.
 * @param {{part: number, mark: number | null, label: string}} values @param {Content} text
 */
const markedBar = ({ part, mark, label }, text) =>
  h(
    "div",
    { class: "share", role: "img", "aria-label": label },
    h(
      "div",
      { class: part > 0.999 ? "bar full" : "bar" },
      h("div", { style: { "--part": Math.min(part, 1) } }),
      mark === null ? null : h("i", { style: { "--part": Math.min(mark, 1) } }),
    ),
    text,
  );

/**
 * Shows what the role uses of each resource that has a guarantee or a limit.
 * @param {RoleRow} role @param {Amount[]} cluster
 */
function quotaOf(role, cluster) {
  const used = scalarsOf(role.used);
  const guarantee = scalarsOf(role.guarantee);
  const limit = scalarsOf(role.limit);
  const names = [...new Set([...Object.keys(guarantee), ...Object.keys(limit)])].sort();
  return names.map((name) => {
    const its = used[name] ?? 0;
    const kept = guarantee[name];
    // Without a limit, the role may have the whole cluster.
    const most = limit[name] ?? cluster.find((one) => one.name === name)?.total ?? kept ?? 0;
    const text = [
      `${resourceAmount(name, its)} of ${resourceAmount(name, most)} ${resourceName(name)}`,
      kept === undefined ? "" : `, ${resourceAmount(name, kept)} guaranteed`,
    ].join("");
    const part = most > 0 ? its / most : its > 0 ? 1 : 0;
    const mark = kept === undefined || most <= 0 ? null : kept / most;
    return h(
      "div",
      { key: name, class: "quota" },
      markedBar({ part, mark, label: text }, percent(part)),
      h("small", null, text),
    );
  });
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function rolesView(page) {
  /** @type {import("../core/watch.js").Watch<List<RoleRow>>} */
  const roles = page.watch("roles?limit=1000");
  /** @type {import("../core/watch.js").Watch<Overview>} */
  const overview = page.watch("overview");
  /** @type {import("../core/watch.js").Watch<List<ReservationRow>>} */
  const reservations = page.watch("reservations?limit=1000");
  // Metrics describe the whole cluster.
  /** @type {import("../core/watch.js").Watch<MetricHistory> | null} */
  const history = session.current.sees_all ? page.watch(`metrics/history?names=${METRIC}`) : null;
  /** @type {Map<string, Chart>} */
  const charts = new Map();

  /** @param {RoleRow} role @param {"guarantee" | "limit"} kind @param {string} effect */
  const quotaButton = (role, kind, effect) =>
    actionButton(
      {
        label: kind === "limit" ? "Limit" : "Guarantee",
        right: "agents",
        path: path`roles/${role.name}/quota`,
        question: `Change the ${kind} of ${role.name}?`,
        effect: `${effect} Write amounts such as “cpus:4;mem:8GiB”, or “none”.`,
        done: `${role.name} has another ${kind}.`,
        isQuiet: true,
        input: { name: kind, label: "Amounts", value: role[kind] || "none" },
      },
      page,
    );

  /** @param {RoleRow} role @param {RoleRow[]} rows */
  const row = (role, rows) => {
    const fair = fairShare(role, rows);
    return h(
      "tr",
      { key: role.name },
      h(
        "th",
        { scope: "row" },
        h("a", { href: `${to`tasks`}?role=${encodeURIComponent(role.name)}` }, role.name),
      ),
      h(
        "td",
        null,
        markedBar(
          {
            part: role.share ?? 0,
            mark: fair,
            label: `has reserved ${percent(role.share ?? 0)}, its fair share is ${percent(fair)}`,
          },
          percent(role.share ?? 0),
        ),
      ),
      h(
        "td",
        null,
        quotaOf(role, overview.data?.resources ?? []),
        role.name === "*"
          ? null
          : [
              quotaButton(
                role,
                "guarantee",
                "It is kept for the role and its sub-roles. Only tasks that can be evicted use it meanwhile.",
              ),
              quotaButton(
                role,
                "limit",
                "It is the most that the role and its sub-roles may have together. Running tasks continue.",
              ),
            ],
      ),
      h(
        "td",
        { class: "number" },
        amount(role.weight),
        " ",
        actionButton(
          {
            label: "Change",
            right: "agents",
            path: path`roles/${role.name}/weight`,
            question: `Change the weight of ${role.name}?`,
            effect:
              "A role with the weight 2 is entitled to twice as much as one with the weight 1.",
            done: `${role.name} has another weight.`,
            isQuiet: true,
            input: {
              name: "weight",
              label: "Weight",
              type: "number",
              step: "any",
              value: String(role.weight),
            },
          },
          page,
        ),
      ),
      h("td", { class: "number wide" }, count(role.frameworks)),
      h("td", { class: "number wide" }, count(role.tasks)),
      h("td", { class: "wide" }, resources(role.used) || "–"),
    );
  };

  /** @param {MetricHistory} data */
  const lastHour = ({ begins, interval, series }) => {
    const shown = series
      .filter(({ name }) => name.startsWith(METRIC))
      .map((one) => ({ ...one, role: /role="(.*)"/.exec(one.name)?.[1] ?? "" }))
      .filter(({ values }) => values.some((value) => (value ?? 0) > 0))
      .slice(0, CHARTS_MAX);
    if (shown.length === 0) return null;
    return section(
      "The last hour",
      h(
        "div",
        { class: "charts" },
        shown.map(({ role, help, values }) => {
          const chart = charts.get(role) ?? new Chart(page);
          charts.set(role, chart);
          return h(
            "div",
            { key: role },
            chart.render({
              title: role,
              text: percent,
              help,
              begins: new Date(begins).getTime(),
              interval: interval * 1000,
              values,
            }),
          );
        }),
      ),
    );
  };

  /** @param {ReservationRow[]} rows */
  const reserved = (rows) =>
    section(
      "Reserved machines",
      h(
        "div",
        { class: "table" },
        h(
          "table",
          null,
          h(
            "thead",
            null,
            h(
              "tr",
              null,
              ["Reservation", "Role", "State", "From", "Until", "Agents"].map((label) =>
                h("th", { key: label, scope: "col" }, label),
              ),
            ),
          ),
          h(
            "tbody",
            null,
            rows.map(({ name, role, state, from, until, agents, message }) =>
              h(
                "tr",
                { key: name },
                h("th", { scope: "row" }, name),
                h("td", null, role),
                h("td", null, state),
                h("td", null, dateText(from)),
                h("td", null, until ? dateText(until) : "–"),
                h("td", null, agents.join(", "), message ? h("small", null, message) : null),
              ),
            ),
          ),
        ),
      ),
    );

  return {
    title: () => "Roles",
    render: () => [
      heading({ title: "Roles" }),
      h(
        "p",
        { class: "quiet" },
        "Free resources go to the role that has the smallest part of the cluster for its weight. ",
        "The line in the first bar marks the role's fair share if all roles want more than they have, ",
        "and that in the others what it is guaranteed.",
      ),
      whenLoaded(roles, ({ rows }) =>
        rows.length === 0
          ? h("p", { class: "empty" }, "No role exists yet: jobs and frameworks name theirs.")
          : h(
              "div",
              { class: "table" },
              h(
                "table",
                null,
                h(
                  "thead",
                  null,
                  h(
                    "tr",
                    null,
                    h("th", { scope: "col" }, "Role"),
                    h("th", { scope: "col" }, "Dominant share"),
                    h("th", { scope: "col" }, "Quota"),
                    h("th", { scope: "col", class: "number" }, "Weight"),
                    h("th", { scope: "col", class: "number wide" }, "Frameworks"),
                    h("th", { scope: "col", class: "number wide" }, "Tasks"),
                    h("th", { scope: "col", class: "wide" }, "Reserved"),
                  ),
                ),
                h(
                  "tbody",
                  null,
                  rows.map((role) => row(role, rows)),
                ),
              ),
            ),
      ),
      reservations.data?.rows.length ? reserved(reservations.data.rows) : null,
      history?.data ? lastHour(history.data) : null,
    ],
  };
}
