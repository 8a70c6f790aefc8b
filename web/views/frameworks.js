// All frameworks, and one framework with its tasks.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, dateText, resources } from "../core/format.js";
import { to } from "../core/router.js";
import { badge, facts, heading, since, whenLoaded } from "../parts/basics.js";
import { RowList } from "../parts/row_list.js";
import { taskList } from "./tasks.js";

/** @param {import("../core/page.js").Page} page @returns {View} */
export function frameworksView(page) {
  /** @type {RowList<FrameworkRow>} */
  const frameworks = new RowList(page, {
    path: "frameworks",
    noun: "framework",
    key: (framework) => framework.id,
    filter: {
      field: "state",
      choices: [
        ["connected", "Connected"],
        ["disconnected", "Disconnected"],
        ["removed", "Removed"],
      ],
    },
    fields: ["role"],
    empty: h("p", null, "No framework has registered."),
    columns: [
      {
        label: "Framework",
        sort: "name",
        cell: (framework) => [
          h("a", { href: to`frameworks/${framework.id}` }, framework.name || framework.id),
          h("small", null, framework.id),
        ],
      },
      { label: "State", sort: "state", cell: (framework) => badge(framework.state) },
      {
        label: "Tasks",
        sort: "tasks",
        isNumber: true,
        cell: (framework) => count(framework.tasks),
      },
      { label: "Role", sort: "role", isWide: true, cell: (framework) => framework.role },
      { label: "Reserved", isWide: true, cell: (framework) => resources(framework.resources) || "–" },
      {
        label: "Since",
        sort: "since",
        isNumber: true,
        cell: (framework) => since(framework.since),
      },
    ],
  });
  return {
    title: () => "Frameworks",
    render: () => [heading({ title: "Frameworks" }), frameworks.render()],
    changed: () => frameworks.changed(),
  };
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function frameworkView(page) {
  const { id } = page.params;
  /** @type {import("../core/watch.js").Watch<Framework>} */
  const watch = page.watch(path`frameworks/${id}`);
  const tasks = taskList(page, { framework: id }, "This framework has run no task yet.");
  return {
    title: () => watch.data?.name || id,
    render: () => [
      heading({
        above: h("a", { href: to`frameworks` }, "Frameworks"),
        title: watch.data?.name || id,
        state: watch.data ? badge(watch.data.state) : null,
      }),
      whenLoaded(
        watch,
        (framework) => [
          h(
            "section",
            { class: "card", "aria-label": "Details" },
            facts([
              ["Role", framework.role],
              ["Reserved", resources(framework.resources) || "nothing"],
              ["Since", [dateText(framework.since), " (", since(framework.since), " ago)"]],
              ["Failover timeout", framework.failover_timeout ?? null],
              ["Id", h("code", null, framework.id)],
            ]),
          ),
          h("h2", null, "Tasks"),
          tasks.render(),
        ],
        "There is no such framework.",
      ),
    ],
    changed: () => tasks.changed(),
  };
}
