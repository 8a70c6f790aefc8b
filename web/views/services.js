// All services, with the progress of their deployments.
import { h } from "../core/dom.js";
import { to } from "../core/router.js";
import { badge, heading, since } from "../parts/basics.js";
import { instancesBar, readyOf } from "../parts/instances.js";
import { RowList } from "../parts/row_list.js";
import { serviceGraph } from "../parts/service_graph.js";

const DEPLOYING = "running,pausing,waiting,paused,rolling_back";

/** @type {Record<string, [string, string]>} What to say of a deployment, and a state with its colour. */
const DEPLOYMENTS = {
  running: ["deploying", "starting"],
  pausing: ["between batches", "waiting"],
  waiting: ["waiting", "waiting"],
  paused: ["paused", "waiting"],
  rolling_back: ["rolling back", "failed"],
  rolled_back: ["rolled back", "waiting"],
  failed: ["deployment failed", "failed"],
  removing: ["removing", "stopping"],
};

/**
 * What matters most about a service: its deployment, missing instances, or that all is well.
 * @param {{deployment: string | null, instances: number, counts: VersionCount[], version: number,
 *   problem?: string}} service
 */
export function serviceBadge({ deployment, instances, counts, version, problem }) {
  const [text, state] = DEPLOYMENTS[deployment ?? ""] ?? [];
  const ready = readyOf({ counts });
  const isDown = ready === 0 && instances > 0 && version > 0 && deployment !== "removing";
  if (problem && deployment !== "removing") return badge("failed", "", "crash loop");
  if (text && !isDown) return badge(state, "", text);
  if (ready < instances) return badge(ready === 0 ? "failed" : "waiting", "", `${ready} ready`);
  return instances === 0 ? badge("stopped", "", "scaled to 0") : badge("running");
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function servicesView(page) {
  /** @type {RowList<ServiceRow>} */
  const services = new RowList(page, {
    path: "services",
    noun: "service",
    key: (service) => service.name,
    fields: ["project"],
    filter: {
      field: "deployment",
      choices: [
        [DEPLOYING, "Being deployed"],
        ["failed,rolled_back", "Failed to deploy"],
      ],
    },
    empty: [
      h("p", null, "There is no service yet. A service is kept running, updated and scaled."),
      h("p", null, h("a", { class: "button primary", href: to`deploy` }, "Deploy a service")),
    ],
    columns: [
      {
        label: "Service",
        sort: "name",
        cell: (service) => [
          h("a", { href: to`services/${service.name}` }, service.name),
          service.message ? h("small", { class: "narrow" }, service.message) : null,
        ],
      },
      { label: "State", sort: "deployment", cell: serviceBadge },
      { label: "Instances", sort: "instances", cell: instancesBar },
      {
        label: "Version",
        sort: "version",
        isNumber: true,
        isWide: true,
        cell: ({ version, next }) =>
          next === null ? version || "–" : `${version === 0 ? "" : `${version} → `}${next}`,
      },
      { label: "Restarts", isNumber: true, isWide: true, cell: ({ restarts }) => restarts || "–" },
      {
        label: "Message",
        isWide: true,
        cell: (service) => h("span", { class: "clipped", title: service.message }, service.message),
      },
      {
        label: "Last deployment",
        sort: "since",
        isNumber: true,
        isWide: true,
        cell: (service) => since(service.since),
      },
    ],
  });
  /** @type {import("../core/watch.js").Watch<List<ServiceRow>>} */
  const all = page.watch("services?fields=name,instances,counts,exposed,depends_on&limit=1000");
  /** @type {import("../core/watch.js").Watch<Traffic>} */
  const traffic = page.watch("traffic");
  return {
    title: () => "Services",
    render: () => [
      heading({
        title: "Services",
        actions: h("a", { class: "button primary", href: to`deploy` }, "Deploy a service"),
      }),
      services.render(),
      all.data ? serviceGraph(all.data.rows, traffic.data) : null,
    ],
    changed: () => services.changed(),
  };
}
