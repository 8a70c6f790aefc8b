// One task: what it does, why it waits or failed, its history, output, files, usage and settings.
import { path } from "../core/api.js";
import { h } from "../core/dom.js";
import { dateText, duration, resources, size, zoneText } from "../core/format.js";
import { to } from "../core/router.js";
import { actionButton } from "../parts/action.js";
import {
  callout,
  facts,
  heading,
  section,
  since,
  tabs,
  taskBadge,
  toneOf,
  whenLoaded,
} from "../parts/basics.js";
import { Explanation } from "../parts/explanation.js";
import { isOutOfMemory, taskName } from "../parts/health.js";
import { historyOf } from "../parts/task_history.js";
import { filesPart, outputPart, settingsPart, terminalPart, usagePart } from "./task_parts.js";

const ENDED = ["finished", "failed", "killed", "lost", "error", "dropped"];

/** @param {{state: string}} task */
export const hasEnded = (task) => ENDED.includes(task.state);

/** @type {Record<string, [string, (page: import("../core/page.js").Page, task: () => Task | null) => {render: () => Content, changed?: () => void}]>} */
const PARTS = {
  output: ["Output", outputPart],
  files: ["Files", filesPart],
  usage: ["Usage", usagePart],
  terminal: ["Terminal", terminalPart],
  settings: ["Settings", settingsPart],
};

/** @type {Record<string, string>} */
const ENDS = {
  failed: "The task failed",
  killed: "The task was killed",
  lost: "The task was lost with its agent",
  error: "The task was rejected",
  dropped: "The task was never launched",
};

/**
 * Says in a sentence why the task is not simply running.
 * @param {Task} task @param {Explanation} explanation
 */
function reasonOf(task, explanation) {
  const exit =
    task.exit === null
      ? ""
      : task.exit > 128
        ? `It was ended by signal ${task.exit - 128}. `
        : `It exited with code ${task.exit}. `;
  if (task.state === "waiting") return explanation.render(task.why || "It will be placed soon.");
  if (task.state === "running" && (task.healthy === false || task.ready === false)) {
    return explanation.render(task.why, { cause: "failing_checks", tone: task.healthy === false ? "bad" : "wait" });
  }
  if (!hasEnded(task)) return task.why ? callout("calm", h("p", null, task.why)) : null;
  if (task.state === "finished") return null;
  if (task.reason === "evicted") {
    return callout("calm", h("strong", null, "The task was evicted"), h("p", null, task.why));
  }
  return callout(
    toneOf(task.state) === "bad" ? "bad" : "calm",
    h("strong", null, isOutOfMemory(task) ? "The task ran out of memory" : (ENDS[task.state] ?? task.state)),
    h("p", null, task.why || exit),
  );
}

/** @param {Task} task */
function factsOf(task) {
  return facts(
    [
      ["Job", task.job ? h("a", { href: to`jobs/${task.job}` }, task.job) : null],
      ["Input", task.input ?? null],
      ["Attempt", task.attempt && task.attempt > 1 ? String(task.attempt) : null],
      [
        "Framework",
        task.job ? null : h("a", { href: to`frameworks/${task.framework}` }, task.framework),
      ],
      ["Role", task.role ?? null],
      ["Class", task.class ?? null],
      ["Priority", task.priority ? String(task.priority) : null],
      [
        "Agent",
        task.agent ? h("a", { href: to`agents/${task.agent}` }, task.hostname || task.agent) : null,
      ],
      ["Resources", resources(task.resources)],
      ["Peak memory", task.memory_peak_bytes ? size(task.memory_peak_bytes) : null],
      ["CPU time", task.memory_peak_bytes ? duration(task.cpu_seconds ?? 0) : null],
      [
        "Launched",
        task.launched ? [dateText(task.launched), " (", since(task.launched), " ago)"] : null,
      ],
      [
        "Pending since",
        task.state === "waiting" && task.updated
          ? [dateText(task.updated), " (for ", since(task.updated), ")"]
          : null,
      ],
      ["Health", task.healthy === null ? null : task.healthy ? "healthy" : "unhealthy"],
      ["Ready", task.ready === null ? null : task.ready ? "yes" : "no"],
      [
        "Labels",
        Object.entries(task.spec?.labels ?? {}).map(([name, value]) =>
          h("span", { key: name, class: "label" }, `${name}=${value}`),
        ),
      ],
      ["Id", h("code", null, task.id)],
    ]
      .filter(([, value]) => !Array.isArray(value) || value.length > 0)
      .map(([name, value]) => [String(name), /** @type {Content} */ (value)]),
  );
}

/** @param {import("../core/page.js").Page} page @returns {View} */
export function taskView(page) {
  const { framework, id, part: chosen = "output" } = page.params;
  /** @type {import("../core/watch.js").Watch<Task>} */
  const watch = page.watch(path`tasks/${framework}/${id}`);
  const part = (PARTS[chosen] ?? PARTS.output)[1](page, () => watch.data);
  const explanation = new Explanation(page, id);

  /** @param {Task} task */
  const killButton = (task) =>
    actionButton(
      {
        label: "Kill",
        right: "kill",
        path: path`tasks/${framework}/${id}/kill`,
        done: `${task.name || id} is being killed.`,
        question: `Kill ${task.name || id}?`,
        effect: task.job
          ? "The task ends after its grace period. A service starts it again; a batch counts it as killed."
          : "The task ends after its grace period. Its framework decides whether another one follows.",
        isDangerous: true,
        object: task,
      },
      page,
    );

  return {
    title: () => watch.data?.name || id,
    render: () => [
      heading({
        above: h(
          "a",
          { href: watch.data?.job ? to`jobs/${watch.data.job}` : to`tasks` },
          watch.data?.job ?? "Tasks",
        ),
        title: watch.data ? taskName(watch.data) : id,
        state: watch.data ? taskBadge(watch.data) : null,
        actions:
          watch.data && !hasEnded(watch.data) && watch.data.state !== "waiting"
            ? killButton(watch.data)
            : null,
      }),
      whenLoaded(
        watch,
        (task) => [
          reasonOf(task, explanation),
          h(
            "div",
            { class: "columns" },
            h("section", { class: "card", "aria-label": "Details" }, factsOf(task)),
            h(
              "section",
              { class: "card", "aria-label": "History" },
              h("h2", null, "History ", h("small", null, `times in ${zoneText()}`)),
              historyOf(task),
            ),
          ),
          task.result ? section("Result", h("pre", { tabindex: "0" }, task.result)) : null,
          tabs(
            "Parts of the task",
            Object.entries(PARTS).map(([name, [label]]) => [name, label]),
            chosen,
            (name) => to`tasks/${framework}/${id}/${name}`,
          ),
          part.render(),
        ],
        "There is no such task. The masters remember the latest tasks that ended; this one may be too old.",
      ),
    ],
    changed: () => part.changed?.(),
  };
}
