// Loads xterm.js on first use, and hides the differences between its versions 3 (Debian 12) and 5
// (Debian 13). Both draw on a canvas, because their DOM renderers need inline styles, which the
// Content-Security-Policy forbids.

const ROOT = "/ui/xterm/"; // cmake/bundle_xterm.cmake writes these files.

/** @type {Record<string, Function>} */
let modules = {};
/** @type {Map<string, {exports: any}>} */
const loaded = new Map();

/**
 * Evaluates a CommonJS module once.
 * @param {string} name @returns {any}
 */
function load(name, from = "/") {
  const file = new URL(`${name}.js`, location.origin + from).pathname;
  let module = loaded.get(file);
  if (!module) {
    module = { exports: {} };
    loaded.set(file, module);
    modules[file](module, module.exports, (/** @type {string} */ other) => load(other, file));
  }
  return module.exports;
}

async function download() {
  modules = (await import(`${ROOT}modules.js`)).default;
  if (Object.keys(modules).length === 0) {
    throw new Error("This master was built without xterm.js (node-xterm). Use “cluster exec -it”.");
  }
  const href = `${ROOT}xterm.css`;
  if (document.querySelector(`link[href="${href}"]`)) return;
  await new Promise((done) => {
    const link = { rel: "stylesheet", href, onload: done, onerror: done };
    document.head.append(Object.assign(document.createElement("link"), link));
  });
}

/**
 * @typedef {object} Screen
 * @property {any} terminal For the members that both versions have.
 * @property {() => void} fit Adapts the size to the parent element.
 * @property {(text: string) => Promise<void>} write Completes when more may be written.
 */

/** @param {object} options @param {(text: string) => void} typed @returns {Screen} */
function version3(options, typed) {
  // The original assigns to innerHTML, which the policy forbids.
  load("xterm/lib/AccessibilityManager").AccessibilityManager.prototype._announceCharacter =
    function (/** @type {string} */ character) {
      this._liveRegion.textContent += character === " " ? "\u00a0" : character;
    };
  const terminal = new (load("xterm/lib/xterm"))(options);
  terminal.on("data", typed);
  return {
    terminal,
    fit: () => load("xterm/lib/addons/fit/fit").fit(terminal),
    write(text) {
      terminal.write(text); // It is parsed in a timer, which precedes this one.
      return new Promise((done) => window.setTimeout(done));
    },
  };
}

/** @param {object} options @param {(text: string) => void} typed @returns {Screen} */
function version5(options, typed) {
  const terminal = new (load("xterm/lib/xterm").Terminal)(options);
  const fitter = new (load("xterm-addon-fit/lib/xterm-addon-fit").FitAddon)();
  terminal.loadAddon(fitter);
  // As a registered add-on, it would restore the DOM renderer when the terminal is disposed.
  new (load("xterm-addon-canvas/lib/xterm-addon-canvas").CanvasAddon)().activate(terminal);
  terminal.onData(typed);
  return {
    terminal,
    fit: () => fitter.fit(),
    write: (text) => new Promise((done) => terminal.write(text, done)),
  };
}

/** @param {Element} parent @param {boolean} screenReaderMode @param {(text: string) => void} typed */
export async function openScreen(parent, screenReaderMode, typed) {
  await download();
  const { fontFamily } = getComputedStyle(parent);
  const make = load("xterm/lib/xterm").Terminal ? version5 : version3;
  const screen = make({ fontFamily, fontSize: 14, scrollback: 5000, screenReaderMode }, typed);
  screen.terminal.open(parent);
  // Shift+Tab is left to the page, so that the keyboard is not trapped.
  screen.terminal.attachCustomKeyEventHandler(
    (/** @type {KeyboardEvent} */ event) => !(event.shiftKey && event.key === "Tab"),
  );
  screen.fit();
  return screen;
}
