// Shows which services people outside the cluster reach, which ones those need, and how many
// connections they get.
import { h } from "../core/dom.js";
import { count } from "../core/format.js";
import { to } from "../core/router.js";
import { section } from "./basics.js";
import { layoutOf } from "./graph_layout.js";
import { readyOf } from "./instances.js";
import { pathOf } from "./stage_graph.js";

const OUTSIDE = "External clients"; // No service has a space in its name.

/** @typedef {Pick<ServiceRow, "name" | "instances" | "counts" | "exposed" | "depends_on">} Node */

const STATES = ["failed", "waiting", "running"]; // The worst comes first.

/** @param {Node} service */
const stateOf = (service) => {
  const ready = readyOf(service);
  if (ready >= service.instances) return "running";
  return ready === 0 ? "failed" : "waiting";
};

/** @param {Node} [service] */
const rankOf = (service) => STATES.indexOf(service ? stateOf(service) : "running");

/** @param {Traffic["services"][number]} [traffic] */
function trafficOf(traffic) {
  if (!traffic || traffic.connections + traffic.errors === 0) return null;
  const { connections, errors } = traffic;
  const text = `${count(connections)} connection${connections === 1 ? "" : "s"}`;
  return h(
    "small",
    { title: `${text}, ${count(errors)} failed` },
    errors > 0 ? h("b", { class: "errors" }, `${count(errors)} failed`) : null,
    errors > 0 ? ` of ${count(connections)}` : text,
  );
}

/** @param {Traffic | null} traffic */
function legendOf(traffic) {
  const lines = "Lines connect clients to services, as depends_on and allow_from name them.";
  if (!traffic) return lines;
  const { agents, answered } = traffic;
  const where = answered < agents ? ` on ${count(answered)} of ${count(agents)} agents` : "";
  return `${lines} Connections are those that tasks${where} opened by name in the last five minutes.`;
}

/** @param {Node[]} services @param {Traffic | null} traffic */
export function serviceGraph(services, traffic) {
  const counted = new Map(traffic?.services.map((one) => [one.name, one]));
  const names = new Set(services.map(({ name }) => name));
  /** @type {Map<string, string[]>} */
  const clients = new Map();
  const linked = new Set(counted.keys());
  /** @type {(from: string, goal: string) => boolean} */
  const leadsTo = (from, goal) => {
    const seen = new Set([goal]);
    for (const one of seen) for (const client of clients.get(one) ?? []) seen.add(client);
    return seen.has(from);
  };
  /** @param {string} client @param {string} service */
  const link = (client, service) => {
    clients.set(service, [...new Set([...(clients.get(service) ?? []), client])]);
    linked.add(client).add(service);
  };
  for (const { name, depends_on: needs } of services) for (const one of needs) link(name, one);
  for (const { name, allow_from: allowed } of counted.values()) {
    // Services may allow each other, and the layout has no place for circles.
    for (const one of allowed) if (names.has(one) && !leadsTo(name, one)) link(one, name);
  }
  const shown = services.filter(({ name, exposed }) => exposed.length > 0 || linked.has(name));
  if (shown.length === 0) return null;
  const hasEntrance = shown.some(({ exposed }) => exposed.length > 0);
  /** @type {{name: string, after: string[], service?: Node}[]} */
  const nodes = shown.map((service) => ({
    name: service.name,
    service,
    after: [...(clients.get(service.name) ?? []), ...(service.exposed.length > 0 ? [OUTSIDE] : [])],
  }));
  if (hasEntrance) nodes.unshift({ name: OUTSIDE, after: [] });
  const { places, lines, width, height } = layoutOf(nodes);
  /** @param {import("./graph_layout.js").Place} place */
  const draw = (place) => {
    // Many services share a place, which must not hide the one that fails.
    const [{ name, service }] = place.stages
      .map((i) => nodes[i])
      .sort((a, b) => rankOf(a.service) - rankOf(b.service));
    const others = place.stages.length - 1;
    const text = service
      ? service.exposed.join(", ") || `${count(readyOf(service))} ready`
      : "through cluster ingress";
    return h(
      "li",
      { key: name, style: { left: `${place.x}px`, top: `${Math.round(place.y)}px` } },
      h(
        "a",
        {
          class: `outcome ${service ? stateOf(service) : "running"}`,
          href: service ? to`services/${name}` : to`services`,
          title: `${name}, ${text}`,
        },
        h("span", { class: "name" }, others > 0 ? `${name} and ${count(others)} others` : name),
        h("small", null, text),
        trafficOf(counted.get(name)),
      ),
    );
  };
  const size = [width, Math.ceil(height)];
  return section(
    "Dependencies",
    h(
      "div",
      { class: "graph services" },
      h(
        "div",
        { class: "sheet", style: { width: `${size[0]}px`, height: `${size[1]}px` } },
        h(
          "svg",
          { width: size[0], height: size[1], "aria-hidden": "true" },
          h("path", { d: pathOf(lines) }),
        ),
        h("ol", { "aria-label": "Services" }, places.map(draw)),
      ),
    ),
    h("small", null, legendOf(traffic)),
  );
}
