// Keeps data of the master up to date while somebody looks at the page.
//
// A watch asks again after a pause that grows with the work that the answer cost the master, so that
// an open page takes less than a thousandth of a processor there. Unchanged data costs it nothing.
import { ApiError, ask } from "./api.js";

const PAUSE_MIN = 2_000;
const PAUSE_MAX = 300_000;

/** @type {Set<Watch<any>>} */
const watches = new Set();
let isPaused = false;

/** @template Data */
export class Watch {
  /** @type {Data | null} */
  data = null;
  /** The master sent this with `data`, for example because a list is truncated. */
  warning = "";
  /** @type {ApiError | null} Why the last request failed. */
  error = null;
  /** When `data` was last known to be true. */
  at = 0;
  /** `data` belongs to the previous path; the new one was not answered yet. */
  isStale = false;

  #path;
  #changed;
  #pauseMin;
  #etag = "";
  #failures = 0;
  #timer = 0;
  /** @type {AbortController | null} */
  #request = null;

  /**
   * @param {string} path @param {() => void} changed Called when a member changed.
   * @param {number} [pauseMin] The shortest time between two requests, in milliseconds.
   */
  constructor(path, changed, pauseMin = PAUSE_MIN) {
    this.#pauseMin = pauseMin;
    this.#path = path;
    this.#changed = changed;
    watches.add(this);
    this.refresh();
  }

  /**
   * Watches something else. The old data stays until the new data arrives.
   * @param {string} path
   */
  setPath(path) {
    if (path === this.#path) return;
    this.#path = path;
    this.#etag = "";
    this.isStale = true;
    this.refresh();
  }

  /** Asks now. */
  refresh() {
    void this.#ask();
  }

  stop() {
    watches.delete(this);
    clearTimeout(this.#timer);
    this.#request?.abort();
  }

  async #ask() {
    clearTimeout(this.#timer);
    this.#request?.abort();
    const request = new AbortController();
    this.#request = request;
    let pause = PAUSE_MIN;
    try {
      const answer = await ask(this.#path, { etag: this.#etag, signal: request.signal });
      if (request.signal.aborted) return;
      const hasNews = answer.data !== undefined || this.error !== null;
      if (answer.data !== undefined) this.data = answer.data;
      this.warning = answer.warning ?? this.warning;
      this.#etag = answer.etag;
      this.#failures = 0;
      this.error = null;
      this.isStale = false;
      this.at = Date.now();
      pause = Math.min(Math.max(this.#pauseMin, answer.cost * 1000 * watches.size), PAUSE_MAX);
      if (hasNews) this.#changed();
    } catch (error) {
      if (request.signal.aborted) return;
      this.error = error instanceof ApiError ? error : new ApiError(0, String(error));
      if (this.error.status === 401) document.dispatchEvent(new Event("loginneeded"));
      if (this.isStale || this.error.status === 404) this.data = null;
      this.isStale = false;
      pause = Math.min(PAUSE_MIN * 2 ** this.#failures++, PAUSE_MAX);
      this.#changed();
    }
    this.#timer = window.setTimeout(() => {
      if (!isPaused && !document.hidden) this.refresh();
    }, pause);
  }
}

/** Waits until somebody looks at the page and has not paused it. Browsers also allow few connections. */
export async function untilWatched() {
  while (document.hidden || isPaused) {
    await new Promise((done) => {
      document.addEventListener("visibilitychange", done, { once: true });
      document.addEventListener("pausechange", done, { once: true });
    });
  }
}

document.addEventListener("visibilitychange", () => {
  if (!document.hidden && !isPaused) refreshAll();
});

export function refreshAll() {
  for (const watch of watches) watch.refresh();
}

export const live = {
  isPaused: () => isPaused,
  /** @param {boolean} paused */
  pause(paused) {
    isPaused = paused;
    document.dispatchEvent(new Event("pausechange"));
    if (!paused) refreshAll();
  },
};
