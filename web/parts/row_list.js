// A list of the master's rows with search, filters, order and pages. All of them are in the URL, and
// the master applies them, so the browser never holds more than one page of rows.
import { h } from "../core/dom.js";
import { age, count, countOf } from "../core/format.js";
import { setQuery, withQuery } from "../core/router.js";
import { session } from "../core/session.js";
import { whenLoaded } from "./basics.js";
import { announce } from "./notice.js";

const PAGE = 50;
const TYPING = 150; // The search begins when nobody has typed for this time, in milliseconds.

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} label
 * @property {(row: Row) => Content} cell
 * @property {string} [sort] The field by which the column sorts.
 * @property {boolean} [isWide] Narrow windows do not show it.
 * @property {boolean} [isNumber]
 */
/**
 * @template Row
 * @typedef {object} ListOptions
 * @property {string} path
 * @property {string} noun "task"
 * @property {(row: Row) => string} key
 * @property {Column<Row>[]} columns The first one names the row.
 * @property {Record<string, string>} [fixed] Filters that always apply.
 * @property {{field: string, choices: [string, string][]}} [filter] Values of a field, with their labels.
 * @property {string[]} [fields] Other fields by which links may filter.
 * @property {(field: string, value: string) => string} [nameOf] What to call the value of such a field.
 * @property {{sort: string, order: string}} [order] The order without a choice of the user.
 * @property {Content} empty What to say if there is no row at all.
 */

/** @template Row */
export class RowList {
  #page;
  #options;
  /** @type {import("../core/watch.js").Watch<List<Row>>} */
  #watch;
  #typing = 0;
  #search = "";
  #isAsked = false; // The user waits for the result of a search or a filter.

  /** @param {import("../core/page.js").Page} page @param {ListOptions<Row>} options */
  constructor(page, options) {
    this.#page = page;
    this.#options = options;
    this.#search = page.query.get("search") ?? "";
    this.#watch = page.watch(this.#path());
    page.atEnd(() => clearTimeout(this.#typing));
  }

  /** The rows of the present page. */
  get rows() {
    return this.#watch.data?.rows ?? [];
  }

  /** The query of the URL changed. */
  changed() {
    const path = this.#path();
    if (!this.#typing) this.#search = this.#page.query.get("search") ?? "";
    this.#isAsked = true;
    this.#watch.setPath(path);
  }

  /** @returns {Content} */
  render() {
    return h(
      "div",
      { class: "row-list" },
      this.#tools(),
      whenLoaded(this.#watch, (list) => this.#table(list)),
      this.#warning(),
    );
  }

  #warning() {
    const { data, warning } = this.#watch;
    // Only waiting tasks are omitted, and they have no agent.
    if (!data || !warning || this.#options.fixed?.agent) return null;
    return h("p", { role: "note" }, `Note: ${warning}.`);
  }

  #filters() {
    const { filter, fields = [] } = this.#options;
    return [...(filter ? [filter.field] : []), ...fields];
  }

  #path() {
    const { query } = this.#page;
    const { path, fixed = {}, order } = this.#options;
    const all = new URLSearchParams({
      limit: String(PAGE),
      offset: query.get("offset") ?? "0",
      ...fixed,
    });
    const sort = query.get("sort") ?? order?.sort;
    if (sort) all.set("sort", sort);
    if (sort) all.set("order", query.get("order") ?? order?.order ?? "asc");
    for (const name of ["search", ...this.#filters()]) {
      const value = query.get(name);
      if (value) all.set(name, value);
    }
    return `${path}?${all}`;
  }

  #tools() {
    const { noun, filter, fields = [], nameOf = (_, value) => value } = this.#options;
    const { query } = this.#page;
    const chosen = filter ? (query.get(filter.field) ?? "") : "";
    return h(
      "div",
      { class: "tools" },
      h("input", {
        type: "search",
        class: "search",
        "aria-label": `Search ${noun}s`,
        placeholder: `Search ${noun}s`,
        autocomplete: "off",
        spellcheck: "false",
        value: this.#search,
        oninput: (/** @type {InputEvent} */ event) =>
          this.#type(/** @type {HTMLInputElement} */ (event.target).value),
      }),
      filter
        ? h(
            "div",
            { class: "choices", role: "group", "aria-label": `Filter by ${filter.field}` },
            [["", "All"], ...filter.choices].map(([value, label]) =>
              h(
                "a",
                {
                  key: value,
                  href: withQuery({ [filter.field]: value, offset: "" }),
                  "aria-current": value === chosen ? "true" : null,
                },
                label,
              ),
            ),
          )
        : null,
      fields
        .filter((name) => query.get(name))
        .map((name) => ({ name, text: `${name}: ${nameOf(name, query.get(name) ?? "")}` }))
        .map(({ name, text }) =>
          h(
            "a",
            {
              key: name,
              class: "chosen",
              href: withQuery({ [name]: "", offset: "" }),
              "aria-label": `Remove the filter ${text}`,
            },
            text,
            h("span", { "aria-hidden": "true" }, " ×"),
          ),
        ),
    );
  }

  /** @param {string} text */
  #type(text) {
    this.#search = text;
    clearTimeout(this.#typing);
    this.#typing = window.setTimeout(() => {
      this.#typing = 0;
      setQuery({ search: text, offset: "" }, { replace: true });
    }, TYPING);
  }

  /** @param {List<Row>} list */
  #table(list) {
    const { noun, columns, key, empty } = this.#options;
    if (this.#isAsked && !this.#watch.isStale) {
      this.#isAsked = false;
      announce(`${countOf(list.matched, noun)} found`);
    }
    if (list.rows.length === 0) {
      const chosen = ["search", "offset", ...this.#filters()];
      if (!chosen.some((name) => this.#page.query.get(name)))
        return h(
          "div",
          { class: "empty" },
          session.current.sees_all ? empty : h("p", null, `No ${noun} that you may see.`),
        );
      const nothing = Object.fromEntries(chosen.map((name) => [name, ""]));
      return h(
        "div",
        { class: "empty" },
        h(
          "p",
          null,
          `No ${noun} matches. `,
          h("a", { href: withQuery(nothing) }, `Show all ${noun}s`),
        ),
      );
    }
    return [
      h(
        "div",
        { class: "table", "aria-busy": this.#watch.isStale ? "true" : null },
        h(
          "table",
          { "aria-label": `${noun}s` },
          h(
            "thead",
            null,
            h(
              "tr",
              null,
              columns.map((column) => this.#head(column)),
            ),
          ),
          h(
            "tbody",
            null,
            list.rows.map((row) =>
              h(
                "tr",
                { key: key(row) },
                columns.map((column, i) =>
                  h(
                    i === 0 ? "th" : "td",
                    {
                      scope: i === 0 ? "row" : null,
                      class: classOf(column),
                    },
                    column.cell(row),
                  ),
                ),
              ),
            ),
          ),
        ),
      ),
      this.#pager(list),
    ];
  }

  /** @param {Column<Row>} column */
  #head(column) {
    const { query } = this.#page;
    if (!column.sort) return h("th", { scope: "col", class: classOf(column) }, column.label);
    const isSorted = (query.get("sort") ?? this.#options.order?.sort) === column.sort;
    const isUp = (query.get("order") ?? this.#options.order?.order ?? "asc") === "asc";
    const next = { sort: column.sort, order: isSorted && isUp ? "desc" : "asc", offset: "" };
    return h(
      "th",
      {
        scope: "col",
        class: classOf(column),
        "aria-sort": isSorted ? (isUp ? "ascending" : "descending") : null,
      },
      h("button", { type: "button", class: "sort", onclick: () => setQuery(next) }, column.label),
    );
  }

  /** @param {List<Row>} list */
  #pager(list) {
    const offset = Number(this.#page.query.get("offset") ?? 0);
    const end = offset + list.rows.length;
    const part = list.matched > list.rows.length ? `${count(offset + 1)}–${count(end)} of ` : "";
    const all = list.matched < list.total && !this.#options.fixed ? ` of ${count(list.total)}` : "";
    const noun = `${this.#options.noun}${list.matched === 1 ? "" : "s"}`;
    return h(
      "nav",
      { class: "pager", "aria-label": "Pages" },
      h(
        "span",
        null,
        `${part}${count(list.matched)}${part ? "" : all} ${noun}, `,
        h(
          "time",
          { datetime: new Date(this.#watch.at).toISOString(), "data-age": true },
          age(this.#watch.at),
        ),
        " ago",
      ),
      h(
        "button",
        { type: "button", class: "quiet", onclick: () => this.#watch.refresh() },
        "Refresh",
      ),
      offset > 0
        ? h(
            "a",
            {
              key: "previous",
              rel: "prev",
              href: withQuery({ offset: offset > PAGE ? String(offset - PAGE) : "" }),
            },
            "Previous",
          )
        : null,
      end < list.matched
        ? h(
            "a",
            { key: "next", rel: "next", href: withQuery({ offset: String(offset + PAGE) }) },
            "Next",
          )
        : null,
    );
  }
}

/** @param {Column<any>} column */
function classOf(column) {
  return [column.isWide ? "wide" : "", column.isNumber ? "number" : ""].join(" ").trim() || null;
}
