// Tables for lists that arrive as a whole, and a field that searches them in the browser.
import { h } from "../core/dom.js";
import { count } from "../core/format.js";

const SHOWN = 200;

/**
 * @template Row
 * @typedef {{label: string, cell: (row: Row) => Content, style?: string}} PlainColumn
 */

export class TableSearch {
  #page;
  #text;

  /** @param {import("../core/page.js").Page} page */
  constructor(page) {
    this.#page = page;
    this.#text = page.query.get("search") ?? "";
  }

  /** @param {string} label */
  field(label) {
    const oninput = (/** @type {InputEvent} */ event) => {
      this.#text = /** @type {HTMLInputElement} */ (event.target).value;
      this.#page.redraw();
    };
    const names = { "aria-label": label, placeholder: label };
    return h(
      "div",
      { class: "tools" },
      h("input", { type: "search", class: "search", ...names, value: this.#text, oninput }),
    );
  }

  /**
   * @template {object} Row
   * @param {string} label @param {Row[]} all @param {PlainColumn<Row>[]} columns
   * @param {string} empty The text for a list without rows.
   */
  table(label, all, columns, empty) {
    const wanted = this.#text.trim().toLowerCase();
    const rows = all.filter((row) => Object.values(row).join(" ").toLowerCase().includes(wanted));
    if (rows.length === 0) {
      return h("p", { class: "empty" }, all.length === 0 ? empty : "Nothing matches the search.");
    }
    const heads = columns.map((one) => h("th", { scope: "col", class: one.style }, one.label));
    const cells = (/** @type {Row} */ row) =>
      columns.map(({ cell, style }, i) =>
        h(i === 0 ? "th" : "td", { scope: i === 0 ? "row" : null, class: style }, cell(row)),
      );
    const body = rows.slice(0, SHOWN).map((row) => h("tr", null, cells(row)));
    return [
      h(
        "div",
        { class: "table" },
        h(
          "table",
          { "aria-label": label },
          h("thead", null, h("tr", null, heads)),
          h("tbody", null, body),
        ),
      ),
      rows.length > SHOWN
        ? h("small", null, `${count(rows.length - SHOWN)} more are not shown. Use the search.`)
        : null,
    ];
  }
}
