// All tasks of the cluster, and the list of tasks that other views show.
import { h } from "../core/dom.js";
import { resources } from "../core/format.js";
import { to } from "../core/router.js";
import { heading, since, taskBadge } from "../parts/basics.js";
import { isOutOfMemory, taskName } from "../parts/health.js";
import { RowList } from "../parts/row_list.js";

/** @param {TaskRow} task */
export const taskLink = (task) => to`tasks/${task.framework}/${task.id}`;

/** @type {[string, string][]} */
const STATES = [
  ["waiting", "Waiting"],
  ["running", "Running"],
  ["failed,lost,error,dropped", "Failed"],
  ["finished", "Finished"],
  ["killed", "Killed"],
];

/** @param {TaskRow} task */
function taskCell(task) {
  return [
    h("a", { href: taskLink(task) }, taskName(task)),
    task.name && task.name !== task.id ? h("small", null, task.id) : null,
    task.why ? h("small", { class: "narrow" }, task.why) : null,
  ];
}

/** @param {TaskRow} task */
function ownerCell(task) {
  if (task.job) return h("a", { href: to`jobs/${task.job}` }, task.job);
  return h("a", { href: to`frameworks/${task.framework}` }, task.framework);
}

/** @param {TaskRow} task */
function stateCell(task) {
  if (isOutOfMemory(task)) return [taskBadge(task), h("small", null, "out of memory")];
  // Wide screens have a column with the reason.
  const style = task.why?.includes(`code ${task.exit}`) ? "narrow" : null;
  const exit = task.exit ? h("small", { class: style }, `exit ${task.exit}`) : null;
  return [taskBadge(task), exit];
}

/**
 * @param {import("../core/page.js").Page} page @param {Record<string, string>} [fixed]
 * @param {Content} [empty]
 * @param {(number: string) => string | undefined} [stageName]
 * @returns {RowList<TaskRow>}
 */
export function taskList(page, fixed = {}, empty = "There is no task.", stageName = undefined) {
  return new RowList(page, {
    path: "tasks",
    noun: "task",
    key: (/** @type {TaskRow} */ task) => `${task.framework}/${task.id}`,
    fixed,
    filter: { field: "state", choices: STATES },
    fields: ["job", "stage", "agent", "framework", "role", "project"],
    nameOf: (field, value) => (field === "stage" ? stageName?.(value) : undefined) ?? value,
    empty: h("p", null, empty),
    columns: [
      { label: "Task", sort: "name", cell: taskCell },
      { label: "State", sort: "state", cell: stateCell },
      {
        label: "Reason",
        isWide: true,
        cell: (task) => h("span", { class: "clipped", title: task.why }, task.why),
      },
      ...("job" in fixed || "framework" in fixed
        ? []
        : [{ label: "Job or framework", sort: "job", isWide: true, cell: ownerCell }]),
      ...("agent" in fixed
        ? []
        : [
            {
              label: "Agent",
              sort: "hostname",
              isWide: true,
              cell: (/** @type {TaskRow} */ task) =>
                task.agent
                  ? h("a", { href: to`agents/${task.agent}` }, task.hostname || task.agent)
                  : "–",
            },
          ]),
      { label: "Resources", isWide: true, cell: (task) => resources(task.resources) },
      {
        label: "Age",
        sort: "launched",
        isNumber: true,
        // A task that waits has no launch; its last update is the beginning of the wait.
        cell: (task) => since(task.launched ?? task.updated),
      },
    ],
  });
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function tasksView(page) {
  const tasks = taskList(page, {}, [
    "There is no task yet. ",
    h("a", { href: to`run` }, "Run a job"),
    " to begin.",
  ]);
  return {
    title: () => "Tasks",
    render: () => [heading({ title: "Tasks" }), tasks.render()],
    changed: () => tasks.changed(),
  };
}
