// Says who reaches a service, and where its instances listen.
import { h } from "../core/dom.js";
import { count } from "../core/format.js";
import { to } from "../core/router.js";
import { badge, facts, section } from "./basics.js";

const SHOWN = 20;

/** @param {string} address */
const hostOf = (address) => (address.includes(":") ? `[${address}]` : address);

/** @param {string} service "shop~db" has the name "db.shop". */
function dnsName(service) {
  if (service.includes("~")) return service.split("~").reverse().join(".");
  return service.includes(".") ? `${service}.cluster` : service;
}

/**
 * "db:5432" for each port that clients use.
 * @param {string} name @param {Instance[]} instances
 */
function placesOf(name, instances) {
  const ports = instances.flatMap((one) => one.ports);
  const numbers = ports.flatMap(({ protocol, service_port: port }) =>
    port === 0 ? [] : [`${port}${protocol === "tcp" ? "" : `/${protocol}`}`],
  );
  const host = dnsName(name);
  if (numbers.length === 0 && name.includes("~")) return [host];
  return [...new Set(numbers)].map((port) => `${host}:${port}`);
}

/** @param {string} service @param {Instance} instance */
function rowOf(service, { task, hostname, address, ports, ready, index }) {
  const plain = service.split("~").pop();
  const places = ports.map(
    ({ port, protocol }) =>
      `${hostOf(address)}:${port}${protocol === "tcp" ? "" : `/${protocol}`}`,
  );
  return h(
    "tr",
    { key: task },
    h("th", { scope: "row" }, index === undefined ? task : `${plain}-${index}.${plain}`),
    h("td", null, places.join(", ") || address),
    h("td", { class: "wide" }, hostname),
    h("td", null, ready ? badge("running", "", "ready") : badge("waiting", "", "not ready")),
  );
}

/**
 * @param {Service} service @param {Instance[]} instances
 */
export function reachOf({ name, exposed }, instances) {
  const places = placesOf(name, instances);
  const allowed = [...new Set(instances.flatMap((one) => one.allow_from ?? []))].join(", ");
  return section(
    "Networking",
    facts([
      ["Internal address", places.join(", ")],
      [
        "Ingress routes",
        exposed.length > 0
          ? h("a", { href: `${to`routes`}?search=${encodeURIComponent(name)}` }, exposed.join(", "))
          : "none",
      ],
      ["Allowed clients", allowed && `its own instances and ${allowed} (allow_from)`],
    ]),
    instances.length === 0
      ? null
      : h(
          "div",
          { class: "table" },
          h(
            "table",
            { "aria-label": "Addresses of instances" },
            h("tbody", null, instances.slice(0, SHOWN).map((one) => rowOf(name, one))),
          ),
        ),
    instances.length > SHOWN
      ? h("small", null, `${count(instances.length - SHOWN)} further instances are left out.`)
      : null,
  );
}
