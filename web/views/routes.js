// Lists ingress routes with their owners, protections and status.
import { h } from "../core/dom.js";
import { count } from "../core/format.js";
import { to } from "../core/router.js";
import { badge, heading, whenLoaded } from "../parts/basics.js";
import { TableSearch } from "../parts/plain_table.js";

/**
 * @typedef {{service: string, host: string, path: string, tcp: number, port: string,
 *   protocol: string, groups: string[], owner: string, share_with: string[], weight: number,
 *   shared_by: string[], needs_password: boolean, allow_addresses: string[], ready: number,
 *   problem: string}} IngressRoute
 */

const PAUSE = 5_000;
const EMPTY = "No routes. Add [expose] to a service's job file, and run “cluster ingress”.";

/** @param {string} before @param {string[]} names */
const note = (before, names) =>
  names.length > 0 ? h("small", null, before + names.join(", ")) : null;

/** @param {IngressRoute} route */
function statusOf({ problem, ready, weight, shared_by: others }) {
  if (problem) return [badge("refused", "", "not served"), h("small", null, problem)];
  return [
    ready > 0 ? badge("running", "", `${count(ready)} ready`) : badge("failed", "", "none ready"),
    note(`weight ${weight}, split with `, others),
  ];
}

/** @param {IngressRoute} route */
function accessOf({ needs_password: password, allow_addresses: addresses }) {
  const open = addresses.length > 0 ? "by address" : "anyone";
  return [password ? "password" : open, note("from ", addresses)];
}

/** @type {import("../parts/plain_table.js").PlainColumn<IngressRoute>[]} */
const COLUMNS = [
  {
    label: "Route",
    cell: ({ host, path, tcp }) =>
      tcp ? `TCP port ${tcp}` : [host + path, host ? null : h("small", null, "any host")],
  },
  {
    label: "Service",
    cell: ({ service, port, protocol }) => [
      h("a", { href: to`services/${service}` }, service),
      note("", [port && `port ${port}`, protocol === "http" ? "" : protocol].filter(Boolean)),
    ],
  },
  { label: "Status", cell: statusOf },
  { label: "Access", style: "wide", cell: accessOf },
  { label: "Ingress groups", style: "wide", cell: (route) => route.groups.join(", ") },
  {
    label: "Owner",
    style: "wide",
    cell: (route) => [route.owner, note("shares with ", route.share_with)],
  },
];

/** @param {import("../core/page.js").Page} page @returns {View} */
export function routesView(page) {
  /** @type {import("../core/watch.js").Watch<IngressRoute[]>} */
  const routes = page.watch("routes", PAUSE);
  const search = new TableSearch(page);
  return {
    title: () => "Ingress routes",
    render: () => [
      heading({ title: "Ingress routes" }),
      search.field("Search routes"),
      whenLoaded(routes, (rows) => search.table("Routes", rows, COLUMNS, EMPTY)),
    ],
  };
}
