// Starts the page: the session, the header with its navigation, and the views.
import { ApiError, remove } from "./core/api.js";
import { h, render } from "./core/dom.js";
import { masters } from "./core/masters.js";
import { go, start, to } from "./core/router.js";
import { session } from "./core/session.js";
import { live } from "./core/watch.js";
import { adviceFor, callout, heading } from "./parts/basics.js";
import { openDialog } from "./parts/dialog.js";
import { startFinder } from "./parts/finder.js";
import { agentsView, agentView } from "./views/agents.js";
import { auditView } from "./views/audit.js";
import { deployView } from "./views/deploy.js";
import { eventsView } from "./views/events.js";
import { frameworksView, frameworkView } from "./views/frameworks.js";
import { jobView } from "./views/job.js";
import { jobsView } from "./views/jobs.js";
import { loginView } from "./views/login.js";
import { logsView } from "./views/logs.js";
import { metricsView } from "./views/metrics.js";
import { overviewView } from "./views/overview.js";
import { checkView, grantsView, tokensView } from "./views/permissions.js";
import { poolsView } from "./views/pools.js";
import { projectsView } from "./views/projects.js";
import { rolesView } from "./views/roles.js";
import { routesView } from "./views/routes.js";
import { runView } from "./views/run.js";
import { schedulesView } from "./views/schedules.js";
import { secretsView } from "./views/secrets.js";
import { serviceView } from "./views/service.js";
import { servicesView } from "./views/services.js";
import { tasksView } from "./views/tasks.js";
import { taskView } from "./views/task.js";
import { volumesView } from "./views/volumes.js";

/** @type {import("./core/router.js").Route[]} */
const ROUTES = [
  { pattern: "", open: overviewView },
  { pattern: "projects", open: projectsView },
  { pattern: "services", open: servicesView },
  { pattern: "services/:name", open: serviceView },
  { pattern: "services/:name/:part", open: serviceView },
  { pattern: "deploy", open: deployView },
  { pattern: "jobs", open: jobsView },
  { pattern: "jobs/:id", open: jobView },
  { pattern: "run", open: runView },
  { pattern: "schedules", open: schedulesView },
  { pattern: "tasks", open: tasksView },
  { pattern: "tasks/:framework/:id", open: taskView },
  { pattern: "tasks/:framework/:id/:part", open: taskView },
  { pattern: "pools", open: poolsView },
  { pattern: "routes", open: routesView },
  { pattern: "volumes", open: volumesView },
  { pattern: "agents", open: agentsView },
  { pattern: "agents/:id", open: agentView },
  { pattern: "frameworks", open: frameworksView },
  { pattern: "frameworks/:id", open: frameworkView },
  { pattern: "roles", open: rolesView },
  { pattern: "events", open: eventsView },
  { pattern: "logs", open: logsView },
  { pattern: "metrics", open: metricsView },
  { pattern: "secrets", open: secretsView },
  { pattern: "audit", open: auditView },
  { pattern: "permissions", open: grantsView },
  { pattern: "permissions/tokens", open: tokensView },
  { pattern: "permissions/check", open: checkView },
  { pattern: "login", open: loginView },
];

/** @type {Record<string, Record<string, string>>} The groups of the menu, with paths and labels. */
const MENU = {
  "": { "": "Overview" },
  Workloads: {
    projects: "Projects",
    services: "Services",
    jobs: "Jobs",
    schedules: "Schedules",
    tasks: "Tasks",
    frameworks: "Frameworks",
  },
  Infrastructure: { agents: "Agents", pools: "Node pools", routes: "Ingress", volumes: "Volumes" },
  Monitoring: { events: "Events", logs: "Logs", metrics: "Metrics" },
  Access: { roles: "Roles", permissions: "Permissions", secrets: "Secrets", audit: "Audit log" },
};

/** @type {Record<string, string>} Views that belong to another place. */
const BELONGS_TO = { run: "jobs", deploy: "services" };

const THEMES = ["", "light", "dark"];

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

let openPath = "";
let isMenuOpen = false;

/** @returns {View} */
const unknownView = () => ({
  title: () => "Not found",
  render: () => [
    heading({ title: "There is no such page" }),
    h("p", null, h("a", { href: to`` }, "Go to the overview")),
  ],
});

/** @param {string} current */
const menuOf = (current) =>
  Object.entries(MENU).map(([group, places]) => [
    group ? h("p", { class: "group", "aria-hidden": "true" }, group) : null,
    h(
      "ul",
      { "aria-label": group || null },
      Object.entries(places).map(([path, label]) =>
        h("li", null, h("a", { href: to`` + path, "aria-current": path === current && "page" }, label)),
      ),
    ),
  ]);

function drawNavigation() {
  const place = openPath.split("/")[0];
  const theme = document.documentElement.dataset.theme ?? "";
  const { principal, cluster, version, is_enforced: isEnforced } = session.current;
  render(
    byId("menu"),
    h(
      "button",
      {
        type: "button",
        "aria-expanded": String(isMenuOpen),
        "aria-controls": "navigation",
        onclick: () => {
          isMenuOpen = !isMenuOpen;
          drawNavigation();
        },
      },
      "Menu",
    ),
  );
  const navigation = byId("navigation");
  navigation.classList.toggle("open", isMenuOpen);
  render(navigation, [
    h("div", null, menuOf(BELONGS_TO[place] ?? place)),
    h(
      "div",
      { class: "settings" },
      h(
        "button",
        {
          type: "button",
          class: "quiet",
          "aria-pressed": String(live.isPaused()),
          onclick: togglePause,
        },
        live.isPaused() ? "Updates are paused" : "Pause updates",
      ),
      h(
        "button",
        { type: "button", class: "quiet", onclick: nextTheme },
        `Theme: ${theme || "system"}`,
      ),
      principal
        ? h(
            "p",
            null,
            h("span", null, principal),
            h("button", { type: "button", class: "quiet", onclick: logOut }, "Log out"),
          )
        : isEnforced
          ? h("a", { href: to`login` }, "Log in")
          : null,
      h("small", null, [cluster, version].filter(Boolean).join(", ")),
    ),
  ]);
}

function togglePause() {
  live.pause(!live.isPaused());
  drawNavigation();
}

function nextTheme() {
  const theme =
    THEMES[(THEMES.indexOf(document.documentElement.dataset.theme ?? "") + 1) % THEMES.length];
  if (theme) {
    document.documentElement.dataset.theme = theme;
    localStorage.setItem("theme", theme);
  } else {
    delete document.documentElement.dataset.theme;
    localStorage.removeItem("theme");
  }
  document.dispatchEvent(new Event("themechange"));
  drawNavigation();
}

async function logOut() {
  try {
    await remove("session");
    location.assign(to``);
  } catch (caught) {
    const why = caught instanceof ApiError ? caught.message : String(caught);
    const text = `Log out again when a master responds, or remove the session's token. ${why}`;
    masters.stayFor(openDialog({ title: "You are still logged in", text }));
  }
}

/** @param {string} path */
function onOpened(path) {
  openPath = path;
  isMenuOpen = false;
  drawNavigation();
}

/** The login, which comes back to the present page. */
const loginLink = () =>
  `${to`login`}?next=${encodeURIComponent(location.pathname + location.search)}`;

/** The session has ended. */
function askForLogin() {
  if (openPath !== "login") go(loginLink(), { replace: true });
}

async function begin() {
  try {
    await session.load();
  } catch (caught) {
    const error = caught instanceof ApiError ? caught : new ApiError(0, String(caught));
    render(byId("main"), [
      heading({ title: "The cluster does not respond" }),
      callout("bad", h("p", null, error.message), adviceFor(error)),
    ]);
    window.setTimeout(begin, 3000);
    return;
  }
  window.setInterval(() => {
    if (!document.hidden) session.load().catch(() => {});
  }, 60_000);
  startFinder(byId("finder"));
  document.addEventListener("sessionchange", drawNavigation);
  document.querySelector(".skip")?.addEventListener("click", (event) => {
    event.preventDefault();
    byId("main").focus();
  });
  document.addEventListener("loginneeded", askForLogin);
  if (session.needsLogin() && location.pathname !== to`login`) {
    history.replaceState(null, "", loginLink());
  }
  start(ROUTES, unknownView, onOpened);
}

void begin();
