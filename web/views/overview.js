// The whole cluster at once: services, what needs attention, what is reserved, and every agent.
import { h } from "../core/dom.js";
import { count, countOf, percent } from "../core/format.js";
import { to } from "../core/router.js";
import { scheduleLink } from "../core/runs.js";
import { AgentMap, MAP_FIELDS, usedPart } from "../parts/agent_map.js";
import { badge, heading, section, whenLoaded } from "../parts/basics.js";
import { failureCard } from "../parts/failure_groups.js";
import { instancesBar } from "../parts/instances.js";
import { utilizationCard } from "../parts/utilization.js";
import { serviceBadge } from "./services.js";

const BARS_MAX = 24; // More agents are shown as a map.
const SHOWN = 4; // More problems are shown on request.

/** @param {Overview["problems"][number]} problem */
function problemRow(problem) {
  const href = {
    service: to`services/${problem.id}`,
    agent: to`agents/${problem.id}`,
    job: to`jobs/${problem.id}`,
    schedule: scheduleLink(problem.id),
    framework: to`frameworks/${problem.id}`,
  }[problem.kind];
  const name = `${problem.kind} ${problem.name || problem.id}`.replace(/^agent agent-/, "agent-");
  return h(
    "li",
    { key: problem.kind + problem.id + problem.message, class: problem.blocks === false ? "wait" : "bad" },
    href ? h("a", { href }, name) : h("strong", null, name),
    h("span", null, problem.message),
  );
}

/** @param {Overview} overview */
function attention({ problems, problems_total: total = problems.length }) {
  if (problems.length === 0)
    return section(
      "Needs attention",
      h("p", { class: "fine" }, "Nothing. All services, masters and agents are healthy."),
    );
  const more = total - problems.length;
  return section(
    "Needs attention",
    h("ul", { class: "problems" }, problems.slice(0, SHOWN).map(problemRow)),
    problems.length > SHOWN
      ? h(
          "details",
          null,
          h("summary", null, `${count(problems.length - SHOWN + more)} more`),
          h("ul", { class: "problems" }, problems.slice(SHOWN).map(problemRow)),
          more > 0 ? h("p", null, `and ${count(more)} others`) : null,
        )
      : null,
  );
}

/**
 * The worst come first, as the master sorts them.
 * @param {Overview} overview
 */
function servicesOf({ services, worst_services: worst = [] }) {
  if (!services) return null;
  const { total, broken, troubled, deploying } = services;
  if (total === 0) return null;
  const counts = [
    broken > 0 ? `${count(broken)} broken` : "",
    troubled > 0 ? `${count(troubled)} degraded` : "",
    deploying > 0 ? `${count(deploying)} changing` : "",
  ].filter(Boolean);
  return section(
    "Services",
    h(
      "ul",
      { class: "service-list" },
      worst.map((service) =>
        h(
          "li",
          { key: service.name },
          h("a", { href: to`services/${service.name}` }, service.name),
          serviceBadge(service),
          instancesBar(service),
          h("span", { class: "clipped", title: service.message }, service.message),
        ),
      ),
    ),
    h(
      "p",
      null,
      h("a", { href: to`services` }, total === 1 ? "One service" : `All ${count(total)} services`),
      counts.length > 0 ? `: ${counts.join(", ")}` : ", all healthy",
    ),
  );
}

/** @param {string} label @param {number} number @param {string} note @param {string} href @param {boolean} [isBad] */
const tile = (label, number, note, href, isBad = false) =>
  h(
    "a",
    { class: isBad && number > 0 ? "tile bad" : "tile", href },
    h("span", null, label),
    h("strong", null, count(number)),
    h("small", null, note),
  );

/** @param {Overview} overview */
function tiles({ agents, frameworks, jobs, tasks }) {
  const failed =
    (tasks.failed ?? 0) + (tasks.lost ?? 0) + (tasks.error ?? 0) + (tasks.dropped ?? 0);
  return h(
    "div",
    { class: "tiles" },
    tile(
      "Agents",
      agents.connected,
      agents.connected === agents.total ? "all connected" : `of ${count(agents.total)} connected`,
      to`agents`,
    ),
    tile(
      "Running tasks",
      tasks.running ?? 0,
      `${count(tasks.finished ?? 0)} finished recently`,
      `${to`tasks`}?state=running`,
    ),
    tile("Waiting tasks", tasks.waiting ?? 0, "not started yet", `${to`tasks`}?state=waiting`),
    tile(
      "Failed tasks",
      failed,
      "recently",
      `${to`tasks`}?state=${encodeURIComponent("failed,lost,error,dropped")}`,
      true,
    ),
    tile(
      "Active jobs",
      jobs.active ?? 0,
      `${count(jobs.failed ?? 0)} failed recently`,
      `${to`jobs`}?state=active`,
    ),
    tile(
      "Frameworks",
      frameworks.connected,
      `of ${count(frameworks.total)} connected`,
      to`frameworks`,
    ),
  );
}

/** @param {import("../parts/agent_map.js").MapAgent} agent */
function agentBar(agent) {
  const part = usedPart(agent);
  const isThere = agent.state === "registered";
  return h(
    "li",
    { key: agent.id },
    h("a", { href: to`agents/${agent.id}` }, agent.hostname || agent.id),
    isThere && agent.service === "active"
      ? h("div", { class: "bar" }, h("div", { style: { "--part": Math.min(1, part) } }))
      : badge(isThere ? agent.service : agent.state),
    h("small", null, `${percent(part)} reserved, ${countOf(agent.tasks, "task")}`),
  );
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function overviewView(page) {
  /** @type {import("../core/watch.js").Watch<Overview>} */
  const overview = page.watch("overview");
  /** @type {import("../core/watch.js").Watch<List<import("../parts/agent_map.js").MapAgent>>} */
  const agents = page.watch(`agents?fields=${MAP_FIELDS}&sort=hostname&limit=20000`);
  const failures = failureCard(page);
  const map = new AgentMap(page);
  const agentsSection = () =>
    section(
      "Agents",
      whenLoaded(agents, ({ rows }) => {
        if (rows.length > BARS_MAX) return map.render(rows);
        if (rows.length > 0) return h("ul", { class: "agent-bars" }, rows.map(agentBar));
        return h(
          "p",
          { class: "empty" },
          "No agent has registered. Start one on each machine that shall run tasks: cluster agent --help.",
        );
      }),
    );

  return {
    title: () => "Overview",
    render: () => [
      heading({ title: "Overview" }),
      whenLoaded(overview, (data) => [
        servicesOf(data),
        tiles(data),
        h(
          "div",
          { class: "columns uneven" },
          h(
            "div",
            { class: "aside" },
            attention(data),
            section(
              "Masters",
              h(
                "p",
                { class: "masters" },
                data.masters.map((master) =>
                  h(
                    "span",
                    {
                      key: String(master.id),
                      class: `badge ${master.reachable ? "good" : "bad"}`,
                      title: master.endpoint,
                    },
                    `${master.id}${master.leads ? " leads" : master.reachable ? "" : " is away"}`,
                  ),
                ),
              ),
            ),
          ),
          h(
            "div",
            { class: "stack" },
            utilizationCard(data.resources),
            agentsSection(),
            failures(),
          ),
        ),
      ]),
    ],
  };
}
