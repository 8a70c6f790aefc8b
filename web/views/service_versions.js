// The deployment and the versions of a service, and the way back to an earlier one.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, sentence } from "../core/format.js";
import { to } from "../core/router.js";
import { actionButton } from "../parts/action.js";
import { badge, callout, since } from "../parts/basics.js";
import { changesButton, versionChanges } from "../parts/changes.js";

/** @typedef {import("../core/page.js").Page} Page */

/** @param {Service} service */
export const activeDeployment = ({ deployment }) =>
  deployment && !deployment.has_ended ? deployment : null;

/**
 * A deployment that fails without a rollback leaves its instances beside those of the current version.
 * @param {Service} service @param {Page} page
 */
function undoButton(service, page, isQuiet = false) {
  const { name, version, revision, deployment, is_stopping: isStopping } = service;
  if (deployment?.state !== "failed" || version === 0 || isStopping) return null;
  return actionButton(
    {
      label: "Roll back",
      right: "run",
      path: path`services/${name}/rollback`,
      question: `Roll back to version ${version}?`,
      effect: `Version ${version} gets all its instances back, and those of other versions end.`,
      done: `${name} rolls back to version ${version}.`,
      isQuiet,
      body: { version },
      revision,
      preview: () => versionChanges(name, deployment.to, version),
    },
    page,
  );
}

/** @param {Service} service @param {Page} page @param {Content} evidence Its last failure. */
export function deploymentOf(service, page, evidence) {
  const { deployment, version } = service;
  if (!deployment) return null;
  const { from, to: target, state, batch, batches, message } = deployment;
  if (deployment.has_ended) {
    if (state === "succeeded" || state === "cancelled") return null;
    return callout(
      state === "failed" ? "bad" : "wait",
      h("strong", null, `The deployment of version ${target} failed`),
      h("p", null, message),
      evidence,
      state === "rolled_back" ? h("p", null, `Version ${version} serves.`) : null,
      undoButton(service, page),
    );
  }
  const isBack = state === "rolling_back";
  return callout(
    isBack ? "bad" : "calm",
    h(
      "strong",
      null,
      isBack
        ? `The service rolls back from version ${target} to version ${from}`
        : from === 0
          ? `Version ${target} is being deployed`
          : `Version ${target} replaces version ${from}`,
    ),
    h(
      "p",
      null,
      batches > 1 && !isBack ? `Batch ${batch} of ${batches}. ` : "",
      message ? `${sentence(message)}. ` : "",
      "It began ",
      since(deployment.started),
      " ago.",
    ),
  );
}

/** @param {Service} service @param {Page} page */
export function versionsOf(service, page) {
  const deployment = activeDeployment(service);
  /** @param {ServiceVersion} one */
  const stateOf = ({ version, outcome }) => {
    if (version === deployment?.to) return badge("starting", "", "being deployed");
    if (version === service.version) return badge("current");
    if (outcome === "succeeded" || outcome === "running") return "";
    return badge(outcome === "cancelled" ? "stopped" : "failed", "", outcome.replace("_", " "));
  };
  /** @param {ServiceVersion} one */
  const hasFailed = ({ version, outcome }) =>
    ["failed", "rolled_back"].includes(outcome) ||
    (version === service.deployment?.to &&
      ["failed", "rolled_back"].includes(service.deployment.state));
  /** @param {ServiceVersion} one */
  const warning = (one) => {
    if (!hasFailed(one)) return "";
    const why = one.version === service.deployment?.to ? service.deployment.message : "";
    return `Version ${one.version} failed when it was deployed${why ? ` (${why})` : ""}, and will probably fail again. `;
  };
  /** @param {ServiceVersion} one */
  const row = (one) => {
    const its = service.counts.find(({ version }) => version === one.version);
    const canReturn = one.version !== service.version && !deployment && !service.is_stopping;
    return h(
      "tr",
      { key: String(one.version) },
      h("th", { scope: "row" }, h("a", { href: to`jobs/${one.job}` }, `Version ${one.version}`)),
      h("td", null, stateOf(one)),
      h("td", { class: "number" }, its ? `${count(its.ready)} of ${count(its.wanted)}` : "–"),
      h("td", { class: "wide" }, one.by || "–"),
      h("td", { class: "number wide" }, since(one.deployed)),
      h(
        "td",
        null,
        changesButton(service.name, one),
        one.version === service.version ? undoButton(service, page, true) : null,
        canReturn
          ? actionButton(
              {
                label: hasFailed(one) ? "Try again" : "Roll back",
                right: "run",
                path: path`services/${service.name}/rollback`,
                question: `Roll back to version ${one.version}?`,
                effect: `${warning(one)}It ${service.version ? `replaces version ${service.version}` : "is deployed"} in the same way as a new version.`,
                isDangerous: hasFailed(one),
                done: `${service.name} rolls back to version ${one.version}.`,
                isQuiet: true,
                body: { version: one.version },
                revision: service.revision,
                preview: () => versionChanges(service.name, service.version, one.version),
              },
              page,
            )
          : null,
      ),
    );
  };
  return h(
    "div",
    { class: "table" },
    h(
      "table",
      { "aria-label": "Versions" },
      h(
        "thead",
        null,
        h(
          "tr",
          null,
          h("th", { scope: "col" }, "Version"),
          h("th", { scope: "col" }, "State"),
          h("th", { scope: "col", class: "number" }, "Ready"),
          h("th", { scope: "col", class: "wide" }, "Deployed by"),
          h("th", { scope: "col", class: "number wide" }, "Age"),
          h("th", { scope: "col" }, "Actions"),
        ),
      ),
      h("tbody", null, [...service.versions].reverse().map(row)),
    ),
  );
}
