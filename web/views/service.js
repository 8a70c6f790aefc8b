// One service: its deployment, versions, instances, and what happened to it.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, countOf, sentence } from "../core/format.js";
import { to } from "../core/router.js";
import { actionButton } from "../parts/action.js";
import { callout, facts, heading, section, since, tabs, whenLoaded } from "../parts/basics.js";
import { versionChanges } from "../parts/changes.js";
import { eventCard } from "../parts/event_list.js";
import { Explanation } from "../parts/explanation.js";
import { failureText, isOutOfMemory } from "../parts/health.js";
import { instancesBar, readyOf } from "../parts/instances.js";
import { LastLines } from "../parts/last_lines.js";
import { LogSearch } from "../parts/log_search.js";
import { reachOf } from "../parts/reach.js";
import { Terminal } from "../parts/terminal.js";
import { UsagePlots } from "../parts/usage_plots.js";
import { activeDeployment, deploymentOf, versionsOf } from "./service_versions.js";
import { serviceBadge } from "./services.js";
import { outputLink } from "./task_parts.js";
import { taskList } from "./tasks.js";

/** @typedef {import("../core/page.js").Page} Page */

/** @param {Service} service @param {Page} page */
function actionsOf(service, page) {
  const { name, instances } = service;
  const deployment = activeDeployment(service);
  /** @param {Partial<import("../parts/action.js").Action> & {label: string, verb: string, done: string}} action */
  const action = ({ verb, ...more }) =>
    actionButton(
      {
        right: "run",
        path: path`services/${name}/${verb}`,
        question: `${more.label} ${name}?`,
        effect: "",
        ...more,
      },
      page,
    );
  const remove = action({
    label: "Remove",
    verb: "remove",
    done: `${name} is being removed.`,
    effect: `All its instances end (${count(readyOf(service))} are ready now), and its versions are forgotten.`,
    isDangerous: true,
  });
  if (service.is_stopping) return null;
  // Both work during a deployment, too: a version that never becomes ready is replaced by a better one.
  const renew = h(
    "a",
    {
      key: "deploy",
      class: deployment ? "button" : "button primary",
      href: `${to`deploy`}?service=${encodeURIComponent(name)}`,
    },
    "Deploy a new version",
  );
  const scale = action({
    label: "Scale",
    verb: "scale",
    done: `${name} is being scaled.`,
    effect: "Instances are added or stopped until there are this many.",
    input: { name: "instances", label: "Instances", type: "number", value: String(instances) },
  });
  if (deployment) {
    const isWaiting = ["approval", "promotion"].includes(deployment.waits_for);
    return [
      isWaiting
        ? action({
            label: "Promote",
            verb: "promote",
            done: `The deployment of ${name} continues.`,
            effect: `Version ${deployment.to} replaces the remaining instances.`,
          })
        : null,
      deployment.state === "paused"
        ? action({
            label: "Resume",
            verb: "resume",
            done: `The deployment of ${name} continues.`,
            isHarmless: true,
          })
        : deployment.state === "rolling_back"
          ? null
          : action({
              label: "Pause",
              verb: "pause",
              done: `The deployment of ${name} is paused.`,
              isHarmless: true,
            }),
      deployment.state === "rolling_back" || deployment.from === 0
        ? null
        : action({
            label: "Cancel",
            verb: "cancel",
            question: `Cancel the deployment of ${name}?`,
            done: `${name} rolls back to version ${deployment.from}.`,
            effect: `Version ${deployment.from} gets its instances back, and those of version ${deployment.to} end.`,
            preview: () => versionChanges(name, deployment.to, deployment.from),
            isDangerous: true,
          }),
      renew,
      scale,
      remove,
    ];
  }
  return [
    renew,
    scale,
    action({
      label: "Restart",
      verb: "restart",
      done: `${name} is being restarted.`,
      effect: "New instances of the same version replace all present ones, step by step.",
    }),
    remove,
  ];
}

const RECENT = 3600_000; // Older failures need no attention.

/** @param {Service} service */
function detailsOf(service) {
  const settings =
    service.versions.find(
      ({ version }) => version === (activeDeployment(service)?.to ?? service.version),
    )?.settings ?? {};
  const { scaling } = settings;
  const rules = scaling?.rules ?? [];
  return section(
    "Instances",
    instancesBar({ ...service, next: activeDeployment(service)?.to ?? null }),
    facts([
      ["Role", service.role === "*" ? null : service.role],
      ["Restarts", service.restarts ? count(service.restarts) : null],
      ["Class", service.class ?? null],
      ["Priority", service.priority ? count(service.priority) : null],
      [
        "Scaling",
        rules.length === 0
          ? "manual"
          : `${scaling?.min ?? 1} to ${scaling?.max ?? 10}, by ${rules.map((rule) => rule.name || rule.metric || "cpu").join(", ")}`,
      ],
      [
        "Depends on",
        settings.depends_on?.map((name) => [h("a", { href: to`services/${name}` }, name), " "]) ??
          null,
      ],
      [
        "Settings",
        Object.keys(settings).length === 0
          ? null
          : h(
              "details",
              null,
              h("summary", null, "Show"),
              h("pre", null, JSON.stringify(settings, null, 2)),
            ),
      ],
    ]),
  );
}

const TABS = {
  overview: "Overview",
  tasks: "Tasks",
  logs: "Logs",
  usage: "Usage",
  versions: "Versions",
  terminal: "Terminal",
};

/** @param {Service} service */
const jobsOf = ({ versions }) => versions.map(({ job }) => job).join(",");

/**
 * Opens one tab, which requests only its own data.
 * @param {string} tab @param {Service} first @param {Page} page
 * @returns {{render: (service: Service) => Content, changed?: () => void}}
 */
function openTab(tab, first, page) {
  const { name } = first;
  if (tab === "versions") return { render: (service) => versionsOf(service, page) };
  if (tab === "usage") return new UsagePlots(page, { service: name });
  if (tab === "logs") {
    const logs = new LogSearch(page, { name });
    return { render: () => section("Logs", logs.render()) };
  }
  if (tab === "tasks") {
    const filter = { job: jobsOf(first) };
    const tasks = taskList(page, filter, "The service has no instance.");
    return {
      changed: () => tasks.changed(),
      render(service) {
        if (filter.job !== jobsOf(service)) {
          filter.job = jobsOf(service);
          tasks.changed();
        }
        return tasks.render();
      },
    };
  }
  /** @type {import("../core/watch.js").Watch<{instances: Instance[]}>} */
  const places = page.watch(path`services/${name}/instances`);
  if (tab === "terminal") {
    const terminal = new Terminal(page);
    const targetOf = (/** @type {Instance} */ { task, hostname }) => ({ task, label: `${task} on ${hostname}` });
    return { render: () => whenLoaded(places, ({ instances }) => terminal.render(instances.map(targetOf))) };
  }
  const events = eventCard(page, { service: name });
  return {
    render: (service) => [
      h("div", { class: "columns" }, detailsOf(service), events()),
      places.data ? reachOf(service, places.data.instances) : null,
    ],
  };
}

/**
 * @param {Service} service @param {TaskRow | null} failed @param {Explanation} explanation
 * @param {Content} evidence
 */
function troubleOf(service, failed, explanation, evidence) {
  const { instances, counts, problem, version } = service;
  const ready = readyOf(service);
  if (service.is_stopping) return null;
  if (problem) return explanation.render(sentence(problem), { cause: "crash_loop", tone: "bad", evidence });
  if (ready >= instances) return null;
  const isUnready = counts.some((one) => one.running > one.ready);
  return explanation.render(
    `${count(ready)} of ${countOf(instances, "instance")} ${instances === 1 ? "is" : "are"} ready.`,
    {
      cause: isUnready ? "failing_checks" : failed && isOutOfMemory(failed) ? "out_of_memory" : "waiting",
      tone: ready === 0 && version > 0 ? "bad" : "wait",
      needsReasons: true,
    },
  );
}

/**
 * A failure is shown once, in the first banner that it explains.
 * @param {TaskRow} failed @param {Service} service
 */
function placeOf(failed, { deployment, versions, problem }) {
  const target = versions.find(({ version }) => version === deployment?.to);
  if (["failed", "rolled_back"].includes(deployment?.state ?? "") && failed.job === target?.job) return "deployment";
  return problem ? "trouble" : "overview";
}

/** @param {Page} page @returns {View} */
export function serviceView(page) {
  const { name, part } = page.params;
  const chosen = Object.hasOwn(TABS, part) ? part : "overview";
  /** @type {import("../core/watch.js").Watch<Service>} */
  const watch = page.watch(path`services/${name}`);
  const explanation = new Explanation(page, name);
  const lastLines = new LastLines(page);
  /** @type {ReturnType<typeof openTab> | null} */
  let tab = null;
  /** @type {import("../core/watch.js").Watch<List<TaskRow>> | null} */
  let failures = null;

  /** @param {Service} service */
  const recentFailure = (service) => {
    const latest = path`tasks?limit=1&state=failed&sort=updated&order=desc&job=${jobsOf(service)}`;
    failures ??= page.watch(latest);
    failures.setPath(latest);
    const failed = failures.data?.rows[0];
    if (!failed) return null;
    const isRecent = Date.now() - new Date(failed.updated ?? 0).getTime() < RECENT;
    return isRecent || placeOf(failed, service) === "deployment" ? failed : null;
  };

  /**
   * Leads to the output that explains a failure. Another instance may have replaced it already.
   * @param {TaskRow} failed @param {boolean} isReplaced
   */
  const evidenceOf = (failed, isReplaced) => [
    h(
      "p",
      null,
      `${failed.name || failed.id} ${failureText(failed)}, `,
      since(failed.updated),
      isReplaced ? " ago, and was replaced. " : " ago. ",
      h("a", { href: outputLink(failed) }, "Read its output"),
    ),
    lastLines.render(failed),
  ];

  return {
    title: () => name,
    render: () => [
      heading({
        above: h("a", { href: to`services` }, "Services"),
        title: name,
        state: watch.data
          ? serviceBadge({
              ...watch.data,
              deployment: watch.data.is_stopping
                ? "removing"
                : (watch.data.deployment?.state ?? null),
            })
          : null,
        actions: watch.data ? actionsOf(watch.data, page) : null,
      }),
      whenLoaded(
        watch,
        (service) => {
          const failed = recentFailure(service);
          const place = failed && placeOf(failed, service);
          const isReplaced = place === "overview" && readyOf(service) >= service.instances;
          const evidence = failed && evidenceOf(failed, isReplaced);
          tab ??= openTab(chosen, service, page);
          return [
            service.is_newer
              ? callout(
                  "wait",
                  h(
                    "p",
                    null,
                    "A newer version of the masters manages this service. It cannot be changed here.",
                  ),
                )
              : null,
            deploymentOf(service, page, place === "deployment" && evidence),
            troubleOf(service, failed, explanation, place === "trouble" && evidence),
            tabs("Parts of the service", Object.entries(TABS), chosen, (one) => to`services/${name}/${one}`),
            place === chosen ? callout(isReplaced ? "calm" : "bad", evidence) : null,
            tab.render(service),
          ];
        },
        "There is no such service.",
      ),
    ],
    changed: () => tab?.changed?.(),
  };
}
