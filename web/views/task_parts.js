// The parts below a task: its output, files, usage, terminal and settings. Each has its own URL.
import { path, urlOf } from "../core/api.js";
import { h } from "../core/dom.js";
import { count, dateText, duration, resourceAmount, size } from "../core/format.js";
import { to, withQuery } from "../core/router.js";
import { facts, meter, toneOf, whenLoaded } from "../parts/basics.js";
import { Chart } from "../parts/chart.js";
import { OutputView } from "../parts/output_view.js";
import { Terminal } from "../parts/terminal.js";

/** @typedef {import("../core/page.js").Page} Page */

const NOT_STARTED = h("p", { class: "empty" }, "The task has not started yet.");

/** @param {Page} page @param {() => Task | null} task */
export function outputPart(page, task) {
  const { framework, id } = page.params;
  /** @type {OutputView | null} */
  let view = null;
  let file = "";
  let container = "";
  const open = (/** @type {string} */ nextFile, /** @type {string} */ nextContainer) => {
    if (view && file === nextFile && container === nextContainer) return;
    view?.stop();
    file = nextFile;
    container = nextContainer;
    view = new OutputView(page, { framework, id }, { file, container });
  };
  // A failed task explains itself in stderr, unless it wrote nothing there.
  const usualFile = () => {
    if (file === "stderr" && view?.isEmpty) return "stdout";
    return file || (toneOf(task()?.state ?? "") === "bad" ? "stderr" : "stdout");
  };
  return {
    render() {
      const known = task();
      if (!known || known.state === "waiting") return NOT_STARTED;
      open(page.query.get("file") ?? usualFile(), page.query.get("container") ?? "");
      const containers = known.containers ?? [];
      return h(
        "section",
        { class: "card", "aria-label": "Output" },
        h(
          "div",
          { class: "tools" },
          h(
            "div",
            { class: "choices", role: "group", "aria-label": "File" },
            ["stdout", "stderr"].map((name) =>
              h(
                "a",
                { href: withQuery({ file: name }), "aria-current": name === file ? "true" : null },
                name,
              ),
            ),
          ),
          containers.length === 0
            ? null
            : h(
                "div",
                { class: "choices", role: "group", "aria-label": "Container" },
                ["", ...containers].map((name) =>
                  h(
                    "a",
                    {
                      href: withQuery({ container: name }),
                      "aria-current": name === container ? "true" : null,
                    },
                    name || "the task's command",
                  ),
                ),
              ),
          h(
            "a",
            {
              class: "download",
              download: `${id}.${file}`,
              href: urlOf(path`tasks/${framework}/${id}/download?path=${file}`),
            },
            "Download",
          ),
        ),
        view?.render(),
      );
    },
  };
}

/** @param {Page} page */
export function filesPart(page) {
  const { framework, id } = page.params;
  const folder = () => page.query.get("path") ?? "";
  const where = () => path`tasks/${framework}/${id}/files?path=${folder()}`;
  /** @type {import("../core/watch.js").Watch<{path: string, entries: FileEntry[]}>} */
  const files = page.watch(where());

  /** @param {string} name */
  const below = (name) => (folder() ? `${folder()}/${name}` : name);
  /** @param {FileEntry} entry */
  const link = (entry) =>
    entry.type === "directory"
      ? h("a", { href: withQuery({ path: below(entry.name) }) }, `${entry.name}/`)
      : h(
          "a",
          {
            download: entry.name,
            href: urlOf(path`tasks/${framework}/${id}/download?path=${below(entry.name)}`),
          },
          entry.name,
        );

  const way = () => {
    const names = folder().split("/").filter(Boolean);
    return h(
      "nav",
      { class: "way", "aria-label": "Folder" },
      h("a", { href: withQuery({ path: "" }) }, "sandbox"),
      names.map((name, i) => [
        " / ",
        h("a", { href: withQuery({ path: names.slice(0, i + 1).join("/") }) }, name),
      ]),
    );
  };

  return {
    changed: () => files.setPath(where()),
    render: () =>
      h(
        "section",
        { class: "card", "aria-label": "Files" },
        way(),
        whenLoaded(
          files,
          ({ entries }) =>
            entries.length === 0
              ? h("p", { class: "empty" }, "This folder is empty.")
              : h(
                  "div",
                  { class: "table" },
                  h(
                    "table",
                    null,
                    h(
                      "thead",
                      null,
                      h(
                        "tr",
                        null,
                        h("th", { scope: "col" }, "File"),
                        h("th", { scope: "col", class: "number" }, "Size"),
                        h("th", { scope: "col", class: "wide" }, "Changed"),
                      ),
                    ),
                    h(
                      "tbody",
                      null,
                      entries.map((entry) =>
                        h(
                          "tr",
                          { key: entry.name },
                          h("th", { scope: "row" }, link(entry)),
                          h(
                            "td",
                            { class: "number" },
                            entry.type === "directory" ? "–" : size(entry.size),
                          ),
                          h(
                            "td",
                            { class: "wide" },
                            entry.modified ? dateText(entry.modified) : "–",
                          ),
                        ),
                      ),
                    ),
                  ),
                ),
          "The agent has no files of this task any more.",
        ),
      ),
  };
}

const SAMPLES = 150;

/** @param {Page} page @param {() => Task | null} task */
export function usagePart(page, task) {
  const { framework, id } = page.params;
  /** @type {import("../core/watch.js").Watch<Usage>} */
  const watch = page.watch(path`tasks/${framework}/${id}/usage`);
  /** @type {{at: number, usage: Usage}[]} */
  const samples = [];
  const [processors, memory] = [new Chart(page), new Chart(page)];

  /**
   * The processors used between two samples.
   * @param {number} i
   */
  const cpusAt = (i) => {
    if (i === 0) return null;
    const [before, now] = [samples[i - 1], samples[i]];
    const seconds = (now.at - before.at) / 1000;
    return seconds > 0
      ? Math.max(0, (now.usage.cpu_seconds - before.usage.cpu_seconds) / seconds)
      : null;
  };

  const charts = () => {
    const begins = samples[0].at;
    const interval =
      samples.length > 1 ? (samples[samples.length - 1].at - begins) / (samples.length - 1) : 1000;
    return h(
      "div",
      { class: "charts" },
      processors.render({
        title: "CPU",
        help: "CPU usage",
        begins,
        interval,
        values: samples.map((_, i) => cpusAt(i)),
        text: (value) => value.toFixed(2),
      }),
      memory.render({
        title: "Memory",
        help: "Without reclaimable page cache",
        begins,
        interval,
        values: samples.map(({ usage }) => usage.memory_bytes),
        text: size,
      }),
    );
  };

  return {
    render() {
      const known = task();
      if (!known || known.state === "waiting") return NOT_STARTED;
      return h(
        "section",
        { class: "card", "aria-label": "Usage" },
        whenLoaded(
          watch,
          (usage) => {
            if (samples.at(-1)?.usage !== usage) {
              samples.push({ at: new Date(usage.at).getTime(), usage });
            }
            if (samples.length > SAMPLES) samples.shift();
            const limit = usage.memory_limit_bytes;
            return [
              charts(),
              limit > 0
                ? meter({
                    label: "Memory",
                    part: usage.memory_bytes / limit,
                    text: `${size(usage.memory_bytes)} of ${size(limit)}`,
                  })
                : null,
              facts([
                ["Requested CPUs", resourceAmount("cpus", usage.cpus)],
                ["CPU time", duration(usage.cpu_seconds)],
                [
                  "CPU throttled",
                  usage.throttled_seconds ? `for ${duration(usage.throttled_seconds)}` : null,
                ],
                ["Processes", `${count(usage.processes)}, with ${count(usage.threads)} threads`],
                ["Read from disks", size(usage.read_bytes)],
                ["Written to disks", size(usage.written_bytes)],
              ]),
            ];
          },
          "The task does not run, so it uses nothing.",
        ),
      );
    },
  };
}

/** @param {Page} page @param {() => Task | null} task */
export function terminalPart(page, task) {
  const { framework, id } = page.params;
  const terminal = new Terminal(page);
  return {
    render() {
      const known = task();
      const containers = known?.state === "running" ? ["", ...(known.containers ?? [])] : [];
      return terminal.render(
        containers.map((container) => ({ label: container || id, task: `${framework}/${id}`, container })),
        known,
      );
    },
  };
}

/** @param {Page} _page @param {() => Task | null} task */
export function settingsPart(_page, task) {
  return {
    render() {
      const spec = task()?.spec;
      if (!spec)
        return h(
          "p",
          { class: "empty" },
          "The masters keep the settings of a task only while it runs.",
        );
      const environment = Object.entries(spec.environment ?? {});
      const settings = spec.settings ?? {};
      return h(
        "section",
        { class: "card", "aria-label": "Settings" },
        h("h2", null, "Command"),
        h("pre", { tabindex: "0" }, spec.shell || (spec.argv ?? []).map(quoted).join(" ")),
        environment.length === 0
          ? null
          : [
              h("h2", null, "Environment"),
              h(
                "pre",
                { tabindex: "0" },
                environment.map(([name, value]) => `${name}=${value}`).join("\n"),
              ),
            ],
        Object.keys(settings).length === 0
          ? null
          : [
              h("h2", null, "Further settings"),
              h("pre", { tabindex: "0" }, JSON.stringify(settings, null, 2)),
            ],
      );
    },
  };
}

/**
 * Writes an argument as a shell would need it.
 * @param {string} word
 */
const quoted = (word) =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/** @param {TaskRow} task */
export const outputLink = (task) => to`tasks/${task.framework}/${task.id}/output`;
