// Finds another master if the one that served the page is gone.
//
// Each master is another origin, of which a page may only learn whether it answers. Then the browser
// goes there, and that master sends it on to the leader. A page with input in a form stays, because
// the input would be lost.

const PATIENCE = 1_500; // A master that only starts again answers soon.
const PAUSE = 3_000; // Between two rounds.
const ANSWER_TIME = 2_000;

/** @type {string[]} "http://10.0.0.2:5050" */
let others = [];
let timer = 0;
/** @type {Set<Element>} The view and the dialogs with forms into which somebody typed. */
const filled = new Set();

document.addEventListener("input", ({ target }) => {
  const form = target instanceof Element ? target.closest("form") : null;
  const holder = form?.closest("dialog, main");
  if (holder) filled.add(holder);
});

export const masters = {
  get others() {
    return others;
  },
  /** @param {string[]} origins The other masters that were connected last. */
  remember(origins) {
    if (origins.length > 0) others = origins; // A master that is alone knows no better.
  },
  /** @param {string} origin Opens this page there. */
  visit(origin) {
    location.replace(origin + location.pathname + location.search);
  },
  /** The own master has answered. */
  heard() {
    clearTimeout(timer);
    timer = 0;
  },
  /** The own master has not answered. */
  missed() {
    if (timer === 0 && others.length > 0) timer = window.setTimeout(look, PATIENCE);
  },
  /** True if the page has input that would be lost with it. Dialogs are removed when they close. */
  hasInput: () => [...filled].some((holder) => holder.isConnected),
  /** @param {Element} dialog The page stays while this is open, so that it can be read. */
  stayFor(dialog) {
    filled.add(dialog);
  },
  /** The user leaves the view, and with it its input. */
  forgetInput() {
    filled.clear();
  },
};

async function look() {
  const own = timer;
  for (const origin of ["", ...others]) {
    const isThere = await answers(origin);
    if (timer !== own) return; // The own master has answered another request.
    if (!isThere) continue;
    timer = 0;
    if (origin !== "" && !masters.hasInput()) masters.visit(origin);
    return;
  }
  timer = window.setTimeout(look, PAUSE);
}

/** @param {string} origin */
async function answers(origin) {
  const abort = new AbortController();
  const timeout = setTimeout(() => abort.abort(), ANSWER_TIME);
  try {
    await fetch(`${origin}/health`, {
      mode: "no-cors",
      cache: "no-store",
      credentials: "omit",
      signal: abort.signal,
    });
    return true;
  } catch {
    return false;
  } finally {
    clearTimeout(timeout);
  }
}
