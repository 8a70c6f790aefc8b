// Lists who changed what.
import { urlOf } from "../core/api.js";
import { h } from "../core/dom.js";
import { dateText } from "../core/format.js";
import { badge, heading } from "../parts/basics.js";
import { RowList } from "../parts/row_list.js";

/** @param {import("../core/page.js").Page} page @returns {View} */
export function auditView(page) {
  /** @type {RowList<AuditRow>} */
  const trail = new RowList(page, {
    path: "audit",
    noun: "change",
    key: (row) => `${row.position} ${row.at} ${row.what}`,
    order: { sort: "at", order: "desc" },
    empty: h("p", null, "Nobody has changed anything yet."),
    columns: [
      { label: "Action", cell: (row) => [row.what, h("small", { class: "narrow" }, row.who)] },
      { label: "Principal", sort: "who", isWide: true, cell: (row) => row.who },
      { label: "From", isWide: true, cell: (row) => row.from || "–" },
      {
        label: "Result",
        cell: (row) => (row.refused ? [badge("refused"), h("small", null, row.refused)] : "done"),
      },
      {
        label: "When",
        sort: "at",
        isNumber: true,
        cell: (row) => h("time", { datetime: row.at }, dateText(row.at)),
      },
    ],
  });
  return {
    title: () => "Audit log",
    render: () => [
      heading({
        title: "Audit log",
        actions: h(
          "a",
          { class: "button", download: "audit.json", href: urlOf("audit?limit=10000") },
          "Download as JSON",
        ),
      }),
      trail.render(),
    ],
    changed: () => trail.changed(),
  };
}
