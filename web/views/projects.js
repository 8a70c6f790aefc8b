// All projects, with links to what they contain.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { count } from "../core/format.js";
import { to } from "../core/router.js";
import { actionButton } from "../parts/action.js";
import { badge, heading, whenLoaded } from "../parts/basics.js";

/**
 * @typedef {object} Project
 * @property {string} name
 * @property {string} role
 * @property {string[]} allow_from
 * @property {"active" | "removing" | "removed"} state
 * @property {number} services
 * @property {number} jobs
 * @property {number} schedules
 */

const COLOURS = { active: "running", removing: "stopping", removed: "stopped" };

/** @param {Project} project @param {import("../core/page.js").Page} page */
function removeButton({ name, state }, page) {
  if (name === "default" || state === "removed") return null;
  const action = {
    label: "Remove",
    right: "run",
    path: path`projects/${name}/remove`,
    done: `${name} is removed.`,
    question: `Remove the project ${name}?`,
    effect: "Its services, jobs and schedules end. Its volumes and secrets are kept.",
    isDangerous: true,
    isQuiet: true,
  };
  return actionButton(action, page);
}

/** @param {Project} project @param {import("../core/page.js").Page} page */
function projectRow(project, page) {
  const { name, state } = project;
  const link = (/** @type {string} */ place, /** @type {string} */ text) =>
    h("a", { href: `${to`${place}`}?project=${name}` }, text);
  return h(
    "tr",
    { key: name },
    h("th", { scope: "row" }, link("services", name)),
    h("td", null, badge(COLOURS[state], "", state)),
    h("td", { class: "wide" }, project.role || "any"),
    h("td", { class: "wide" }, link("services", count(project.services))),
    h("td", { class: "wide" }, link("jobs", count(project.jobs))),
    h("td", { class: "wide" }, link("schedules", count(project.schedules))),
    h("td", { class: "wide" }, project.allow_from.join(", ") || "–"),
    h("td", null, link("tasks", "Tasks"), " · ", link("logs", "Logs"), " ", removeButton(project, page)),
  );
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function projectsView(page) {
  /** @type {import("../core/watch.js").Watch<Project[]>} */
  const watch = page.watch("projects");
  const details = ["Role", "Services", "Jobs", "Schedules", "Allows connections from"];
  const head = (/** @type {string} */ label) =>
    h("th", { scope: "col", class: details.includes(label) ? "wide" : null }, label);
  /** @type {import("../parts/action.js").Action} */
  const create = {
    label: "Create a project",
    right: "run",
    path: "projects",
    done: "The project is created.",
    question: "Create a project",
    effect: "A job file joins it with the key “project”.",
    input: { name: "name", label: "Name", type: "text", value: "" },
  };
  return {
    title: () => "Projects",
    render: () => [
      heading({ title: "Projects", actions: actionButton(create, page) }),
      whenLoaded(watch, (projects) =>
        h(
          "div",
          { class: "table" },
          h(
            "table",
            { "aria-label": "projects" },
            h("thead", null, h("tr", null, ["Project", "State", ...details, "Actions"].map(head))),
            h(
              "tbody",
              null,
              projects.map((project) => projectRow(project, page)),
            ),
          ),
        ),
      ),
    ],
  };
}
