// The logs of one project, or of all tasks.
import { h } from "../core/dom.js";
import { heading } from "../parts/basics.js";
import { LogSearch } from "../parts/log_search.js";

/** @param {import("../core/page.js").Page} page @returns {View} */
export function logsView(page) {
  const project = () => page.query.get("project") ?? "";
  const title = () => (project() ? `Logs of project ${project()}` : "Logs");
  let search = new LogSearch(page, { project: project() });
  return {
    title,
    render: () => [heading({ title: title() }), h("div", { key: project(), class: "card" }, search.render())],
    changed: () => {
      search.close();
      search = new LogSearch(page, { project: project() });
    },
  };
}
