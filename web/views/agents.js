// All agents, and one agent with its tasks.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, countOf, dateText, scalarsOf } from "../core/format.js";
import { to } from "../core/router.js";
import { actionButton } from "../parts/action.js";
import { badge, callout, facts, heading, since, whenLoaded } from "../parts/basics.js";
import { eventCard } from "../parts/event_list.js";
import { filesAtRisk, planOfDrain, volumesAtRisk } from "../parts/plan.js";
import { RowList } from "../parts/row_list.js";
import { UsagePlots } from "../parts/usage_plots.js";
import { amountOf, utilizationCard, utilizationCell } from "../parts/utilization.js";
import { taskList } from "./tasks.js";

/**
 * Returns what matters first: whether the agent is there, then whether it takes tasks.
 * @param {AgentRow} agent
 */
const standing = (agent) => (agent.state === "registered" ? agent.service : agent.state);

/** @param {AgentRow & Partial<Agent>} agent Rows of a list have only the text of their problems. */
function agentBadge(agent) {
  const state = standing(agent);
  if (agent.problems?.some(({ kind }) => kind === "job_files")) return badge(state, "still copying files");
  if (state === "drained" && agent.problem && !agent.problems) return badge(state, "check before removal");
  return state === "active" && agent.problem ? badge("waiting", "", "degraded") : badge(state);
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function agentsView(page) {
  /** @type {RowList<AgentRow>} */
  const agents = new RowList(page, {
    path: "agents",
    noun: "agent",
    key: (agent) => agent.id,
    filter: {
      field: "state",
      choices: [
        ["registered", "Registered"],
        ["disconnected,unreachable", "Away"],
        ["gone", "Gone"],
      ],
    },
    fields: ["service"],
    empty: h(
      "p",
      null,
      "No agent has registered. Start one on each machine that shall run tasks: cluster agent --help.",
    ),
    columns: [
      {
        label: "Agent",
        sort: "hostname",
        cell: (agent) => [
          h("a", { href: to`agents/${agent.id}` }, agent.hostname || agent.id),
          h("small", null, agent.id),
          agent.problem ? h("small", null, agent.problem) : null,
        ],
      },
      { label: "State", sort: "state", cell: agentBadge },
      { label: "Tasks", sort: "tasks", isNumber: true, cell: (agent) => count(agent.tasks) },
      {
        label: "CPUs",
        sort: "cpus_used",
        isWide: true,
        cell: (agent) => utilizationCell(amountOf(agent, "cpus")),
      },
      {
        label: "Memory",
        sort: "mem_used",
        isWide: true,
        cell: (agent) => utilizationCell(amountOf(agent, "mem")),
      },
      {
        label: "Since",
        sort: "since",
        isNumber: true,
        isWide: true,
        cell: (agent) => since(agent.since),
      },
    ],
  });
  return {
    title: () => "Agents",
    render: () => [heading({ title: "Agents" }), agents.render()],
    changed: () => agents.changed(),
  };
}

/** @param {Agent} agent @param {import("../core/page.js").Page} page */
function actionsFor(agent, page) {
  const name = agent.hostname || agent.id;
  const action = (
    /** @type {string} */ verb,
    /** @type {string} */ label,
    /** @type {string} */ done,
    /** @type {string} */ effect,
    isDangerous = false,
    /** @type {(() => Promise<Content>) | undefined} */ preview = undefined,
  ) =>
    actionButton(
      {
        label,
        right: "agents",
        path: path`agents/${agent.id}/${verb}`,
        done,
        question: `${label} ${name}?`,
        effect,
        isDangerous,
        preview,
        object: agent,
      },
      page,
    );
  if (agent.state === "gone") return null;
  const isActive = agent.service === "active";
  return [
    isActive
      ? null
      : action(
          "activate",
          "Activate",
          `${name} takes tasks again.`,
          "The agent gets new tasks again.",
        ),
    isActive
      ? action(
          "deactivate",
          "Deactivate",
          `${name} gets no new tasks.`,
          "The agent gets no new tasks. Its running tasks continue.",
        )
      : null,
    ["active", "deactivated"].includes(agent.service)
      ? action(
          "drain",
          "Drain",
          `${name} is being drained.`,
          agent.tasks === 0
            ? "The agent runs no task, and will get none until it is activated again."
            : `The agent gets no new tasks, and those that it runs (${count(agent.tasks)}) end after their grace period. Jobs run theirs elsewhere, unless they wait for a volume.`,
          true,
          () => planOfDrain(agent.id),
        )
      : null,
    agent.state === "registered"
      ? actionButton(
          {
            label: "Move volumes",
            right: "agents",
            path: "drain-agents",
            body: { attribute: `agent=${agent.id}` },
            done: `${name} is being drained, and its volumes move.`,
            question: `Drain ${name}, and move its volumes?`,
            effect:
              "The agent gets no new tasks. Its volumes are copied to other agents, and their tasks stop for the last changes and continue there. Keep the machine running until that is done.",
            isDangerous: true,
            preview: () => planOfDrain(`agent=${agent.id}`),
            object: agent,
          },
          page,
        )
      : null,
    action(
      "gone",
      "Declare gone",
      `${name} is permanently removed.`,
      "Its tasks count as lost, and this agent is rejected permanently. This cannot be undone. Only do this if the machine will not return.",
      true,
      async () => h("div", null, await volumesAtRisk(agent.id), await filesAtRisk(agent.id)),
    ),
  ];
}

/** @param {Agent} agent */
function amountsOf(agent) {
  const used = scalarsOf(agent.used ?? "");
  const others = Object.entries(scalarsOf(agent.resources))
    .filter(([name]) => name in used && name !== "cpus" && name !== "mem")
    .map(([name, total]) => ({ name, total, used: used[name] }));
  return [amountOf(agent, "cpus"), amountOf(agent, "mem"), ...others];
}

/** @param {Agent} agent */
function problemsOf(agent) {
  const problems =
    agent.problems ??
    (agent.problem ? [{ kind: "problem", message: agent.problem, blocks_launches: false }] : []);
  return problems.map((problem) =>
    callout(
      problem.blocks_launches ? "bad" : "wait",
      h(
        "p",
        null,
        problem.message,
        problem.blocks_launches ? ". The agent gets no new tasks until this is solved." : "",
      ),
    ),
  );
}

/** @param {Agent} agent */
function featuresOf(agent) {
  // Settings such as `placement` work on every agent, because the scheduler applies them.
  const missing = (agent.features ?? []).filter(
    ({ supported, why }) => !supported && !why.startsWith("the scheduler "),
  );
  if (missing.length === 0) return null;
  return h(
    "details",
    { class: "card" },
    h(
      "summary",
      null,
      `${countOf(missing.length, "optional feature")} not available on this agent`,
    ),
    h(
      "dl",
      { class: "facts" },
      missing.map((feature) =>
        h(
          "div",
          { key: feature.feature },
          h("dt", null, feature.feature),
          h("dd", null, feature.why),
        ),
      ),
    ),
  );
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function agentView(page) {
  const { id } = page.params;
  /** @type {import("../core/watch.js").Watch<Agent>} */
  const watch = page.watch(path`agents/${id}`);
  const events = eventCard(page, { agent: id });
  const tasks = taskList(page, { agent: id }, "This agent has run no task yet.");
  const usage = new UsagePlots(page, { agent: id });
  return {
    title: () => watch.data?.hostname || id,
    render: () => [
      heading({
        above: h("a", { href: to`agents` }, "Agents"),
        title: watch.data?.hostname || id,
        state: watch.data ? agentBadge(watch.data) : null,
        actions: watch.data ? actionsFor(watch.data, page) : null,
      }),
      whenLoaded(
        watch,
        (agent) => [
          problemsOf(agent),
          h(
            "div",
            { class: "columns" },
            utilizationCard(amountsOf(agent)),
            h(
              "section",
              { class: "card", "aria-label": "Details" },
              facts([
                ["Address", agent.endpoint],
                ["Since", [dateText(agent.since), " (", since(agent.since), " ago)"]],
                ["Version", agent.version],
                ["Isolation", agent.isolation],
                [
                  "Maintenance",
                  agent.maintenance_begins
                    ? `from ${dateText(agent.maintenance_begins)} to ${dateText(agent.maintenance_ends)}`
                    : null,
                ],
                [
                  "Attributes",
                  Object.entries(agent.attributes ?? {}).map(([name, value]) =>
                    h("span", { key: name, class: "label" }, `${name}=${value}`),
                  ),
                ],
                ["Id", h("code", null, agent.id)],
              ]),
            ),
          ),
          events(),
          usage.render(),
          featuresOf(agent),
          h("h2", null, "Tasks"),
          tasks.render(),
        ],
        "There is no such agent.",
      ),
    ],
    changed: () => tasks.changed(),
  };
}
