// The page of one view: it draws the view when something changed, and ends what the view began.
import { h, plain, render } from "./dom.js";
import { timeText } from "./format.js";
import { masters } from "./masters.js";
import { session } from "./session.js";
import { Watch } from "./watch.js";

export class Page {
  #main = /** @type {HTMLElement} */ (document.getElementById("main"));
  /** @type {View | null} */
  #view = null;
  /** @type {Watch<any>[]} */
  #watches = [];
  /** @type {(() => void)[]} */
  #ends = [];
  #isDue = false;
  #isClosed = false;

  /** @param {Record<string, string>} params @param {URLSearchParams} query */
  constructor(params, query) {
    this.params = params;
    this.query = query;
  }

  /** @param {(page: Page) => View} openView @param {{takesFocus: boolean}} options */
  open(openView, { takesFocus }) {
    this.#view = openView(this);
    this.#draw();
    if (!takesFocus) return;
    window.scrollTo(0, 0);
    this.#main.querySelector("h1")?.focus({ preventScroll: true }); // Screen readers read it.
  }

  /**
   * The query of the URL changed.
   * @param {URLSearchParams} query
   */
  change(query) {
    this.query = query;
    this.#view?.changed?.();
    this.redraw();
  }

  close() {
    this.#isClosed = true;
    masters.forgetInput();
    for (const watch of this.#watches) watch.stop();
    for (const end of this.#ends) end();
  }

  /**
   * Calls `end` when the user leaves the view.
   * @param {() => void} end
   */
  atEnd(end) {
    this.#ends.push(end);
  }

  /**
   * Keeps data of the master up to date, and draws the view when it changes.
   * @template Data
   * @param {string} path @param {number} [pauseMin] @returns {Watch<Data>}
   */
  watch(path, pauseMin) {
    /** @type {Watch<Data>} */
    const watch = new Watch(path, () => this.redraw(), pauseMin);
    this.#watches.push(watch);
    return watch;
  }

  /** Asks for everything again, because the user changed something. */
  refresh() {
    for (const watch of this.#watches) watch.refresh();
  }

  /** Draws the view before the next frame. */
  redraw() {
    if (this.#isDue) return;
    this.#isDue = true;
    requestAnimationFrame(() => {
      this.#isDue = false;
      if (!this.#isClosed) this.#draw();
    });
  }

  #draw() {
    const view = /** @type {View} */ (this.#view);
    const focused = document.activeElement;
    const hadFocus = focused !== document.body && this.#main.contains(focused);
    render(this.#main, [this.#outage(), view.render()]);
    if (hadFocus && document.activeElement === document.body)
      this.#main.focus({ preventScroll: true });
    document.title = plain([view.title(), session.current.cluster || "Cluster"].join(" · "));
  }

  /** Says that what the page shows is old. */
  #outage() {
    const late = this.#watches.find((watch) => watch.error && watch.data);
    if (!late?.error) return null;
    return h(
      "div",
      { class: "callout bad", role: "alert" },
      h(
        "p",
        null,
        `${late.error.message} This is the state of ${timeText(late.at)}. `,
        "The page retries automatically",
        late.error.status === 0 && masters.others.length > 0
          ? [
              ", also at the other masters: ",
              masters.others.map((origin, i) => [
                i > 0 ? ", " : "",
                h("button", { key: origin, class: "quiet", onclick: () => masters.visit(origin) }, origin),
              ]),
            ]
          : null,
        ".",
      ),
    );
  }
}
