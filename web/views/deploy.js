// Deploys a service, from a form or a job file. The plan is shown before anything changes.
import { ApiError, get, path, post } from "../core/api.js";
import { h } from "../core/dom.js";
import { editedJobFile, formOf, jobFileAgain, jobFileOf } from "../core/job_file.js";
import { go, to } from "../core/router.js";
import { session } from "../core/session.js";
import { adviceFor, callout, heading } from "../parts/basics.js";
import { notify } from "../parts/notice.js";
import { planOf, withNames } from "../parts/plan.js";

/** @typedef {import("../core/job_file.js").ServiceForm} ServiceForm */
/**
 * @typedef {object} FormField
 * @property {keyof ServiceForm} name
 * @property {string} label
 * @property {string} [help]
 * @property {object} [props] Of the element.
 * @property {[string, string][]} [choices]
 */

/** @type {FormField[]} */
const FIELDS = [
  {
    name: "name",
    label: "Name",
    help: "A name that exists gets a new version.",
    props: {
      required: true,
      pattern: "[A-Za-z0-9][A-Za-z0-9._~\\-]*",
      title: "Letters, digits, dots, dashes and underscores",
    },
  },
  {
    name: "image",
    label: "Image",
    help: "Without one, the command runs on the machine itself.",
    props: { placeholder: "nginx:1.25" },
  },
  {
    name: "command",
    label: "Command",
    help: "A line for the shell, or the arguments that the version has; empty: the image's own.",
    props: { placeholder: "exec ./server" },
  },
  { name: "instances", label: "Instances", props: { type: "number", min: "0", required: true } },
  {
    name: "cpus",
    label: "CPUs per instance",
    props: { type: "number", min: "0", step: "any", required: true },
  },
  {
    name: "mem",
    label: "Memory per instance (MB)",
    props: { type: "number", min: "1", required: true },
  },
  {
    name: "port",
    label: "Listening port",
    help: "Without an image, it must listen on $PORT_HTTP.",
    props: { type: "number", min: "1", max: "65535" },
  },
  {
    name: "health",
    label: "Health check path",
    props: { placeholder: "/health" },
  },
  {
    name: "kind",
    label: "A new version replaces the old one",
    choices: [
      ["rolling", "step by step (rolling update)"],
      ["canary", "with one instance first, then when I promote it (canary)"],
      ["blue_green", "at once, when all its instances are ready (blue-green)"],
    ],
  },
];

/** @type {ServiceForm} */
const EMPTY = {
  name: "",
  image: "",
  command: "",
  instances: "2",
  cpus: "0.1",
  mem: "64",
  port: "",
  health: "",
  kind: "rolling",
};

/** @param {unknown} caught */
const errorOf = (caught) => (caught instanceof ApiError ? caught : new ApiError(0, String(caught)));

/** @param {import("../core/page.js").Page} page @returns {View} */
export function deployView(page) {
  const known = page.query.get("service") ?? "";
  let isForm = known === "";
  const form = { ...EMPTY };
  /** @type {Record<string, any> | null} The form edits this file, and keeps what it cannot show. */
  let base = null;
  let text = "";
  let isBusy = false;
  /** @type {ApiError | null} */
  let error = null;
  /** @type {{name: string, plan: import("../parts/plan.js").Plan | null, problem: string} | null} */
  let planned = null;

  /** Begins with the file of the current version. */
  const loadKnown = async () => {
    try {
      /** @type {Service} */
      const service = await get(path`services/${known}`);
      const version =
        service.versions.find((one) => one.version === service.version) ?? service.versions.at(-1);
      if (!version) return;
      const job = await get(path`jobs/${version.job}`);
      base = jobFileAgain(job, version.settings, service.instances);
      Object.assign(form, formOf(base));
      text = editedJobFile(base, form);
    } catch (caught) {
      error = errorOf(caught);
    }
    page.redraw();
  };
  if (known) void loadKnown();

  /** @param {() => Promise<void>} work */
  const during = async (work) => {
    if (isBusy) return;
    isBusy = true;
    error = null;
    page.redraw();
    try {
      await work();
    } catch (caught) {
      error = errorOf(caught);
    }
    isBusy = false;
    page.redraw();
  };

  const textOfForm = () => {
    if (base) return editedJobFile(base, form);
    if (known) throw new ApiError(0, `The current version of ${known} has not been loaded.`);
    return jobFileOf(form);
  };

  /** Lets the form continue with what was typed into the file. False: it cannot read that. */
  const readText = () => {
    try {
      const file = JSON.parse(text);
      Object.assign(form, formOf(file));
      base = file;
      return true;
    } catch {
      return false;
    }
  };

  const plan = (/** @type {Event} */ event) => {
    event.preventDefault();
    return during(async () => {
      if (isForm) text = textOfForm();
      const { name } = await post("services?check=1", text);
      try {
        planned = { name, plan: await withNames(await post("plan", text)), problem: "" };
      } catch (caught) {
        planned = { name, plan: null, problem: errorOf(caught).message };
      }
    });
  };

  const deploy = () =>
    during(async () => {
      const { name } = await post("services", text);
      notify(`${name} is being deployed.`);
      go(to`services/${name}`);
    });

  const load = async (/** @type {Event} */ event) => {
    const file = /** @type {HTMLInputElement} */ (event.target).files?.[0];
    if (!file) return;
    text = await file.text();
    page.redraw();
  };

  const choose = (/** @type {boolean} */ next) => {
    if (next === isForm) return;
    if (!next && base) text = editedJobFile(base, form);
    if (!next && text === "" && !known) text = jobFileOf({ ...form, name: form.name || "web" });
    const isUnreadable = next && base !== null && !readText();
    error = isUnreadable ? new ApiError(0, "The form can only edit a valid job file in JSON.") : null;
    if (!isUnreadable) isForm = next;
    page.redraw();
  };

  /** @param {FormField} field */
  const fieldOf = ({ name, label, help, props, choices }) => {
    const all = {
      id: `field-${name}`,
      value: form[name],
      "aria-describedby": help ? `help-${name}` : null,
      oninput: (/** @type {Event} */ event) => {
        form[name] = /** @type {HTMLInputElement} */ (event.target).value;
      },
      ...props,
    };
    return h(
      "div",
      { key: name, class: "field" },
      h("label", { for: `field-${name}` }, label),
      choices
        ? h(
            "select",
            all,
            choices.map(([value, shown]) => h("option", { value }, shown)),
          )
        : h("input", { type: "text", autocomplete: "off", ...all }),
      help ? h("small", { id: `help-${name}` }, help) : null,
    );
  };

  const fileField = () => [
    h("label", { for: "file" }, "Job file (TOML or JSON, as for “cluster deploy”)"),
    h("textarea", {
      id: "file",
      rows: "18",
      spellcheck: "false",
      required: true,
      value: text,
      oninput: (/** @type {Event} */ event) => {
        text = /** @type {HTMLTextAreaElement} */ (event.target).value;
      },
    }),
    text.includes("***")
      ? callout("wait", h("p", null, "Replace *** by the password: the cluster does not show it."))
      : null,
  ];

  const problem = () =>
    error
      ? h(
          "div",
          { class: "callout bad", role: "alert" },
          h("p", null, error.message),
          adviceFor(error),
        )
      : null;

  const editor = () =>
    h(
      "form",
      { key: "editor", class: "card", onsubmit: plan },
      h(
        "div",
        { class: "choices", role: "group", "aria-label": "Describe the service with" },
        [true, false].map((one) =>
          h(
            "button",
            { type: "button", "aria-pressed": String(isForm === one), onclick: () => choose(one) },
            one ? "Form" : "Job file",
          ),
        ),
      ),
      isForm
        ? h("div", { key: "fields", class: "fields" }, FIELDS.map(fieldOf))
        : h("div", { key: "text" }, fileField()),
      problem(),
      h(
        "div",
        { class: "buttons" },
        isForm
          ? null
          : h(
              "label",
              { class: "file" },
              "Load a file: ",
              h("input", { type: "file", accept: ".toml,.json", onchange: load }),
            ),
        h(
          "button",
          { type: "submit", class: "primary", "aria-disabled": isBusy ? "true" : null },
          isBusy ? "Planning …" : "Show the plan",
        ),
      ),
    );

  const summary = (/** @type {NonNullable<typeof planned>} */ { name, plan: its, problem: why }) =>
    h(
      "section",
      { key: "plan", class: "card", "aria-label": "Plan" },
      h(
        "h2",
        {
          tabindex: "-1",
          created: (/** @type {HTMLElement} */ element) =>
            requestAnimationFrame(() => element.focus()),
        },
        `What happens when ${name} is deployed`,
      ),
      its
        ? planOf(its)
        : callout(
            "wait",
            h("p", null, `There is no plan: ${why}`),
            h("p", null, "The service can be deployed nevertheless."),
          ),
      h("details", null, h("summary", null, "The job file"), h("pre", null, text)),
      problem(),
      h(
        "div",
        { class: "buttons" },
        h(
          "button",
          {
            type: "button",
            onclick: () => {
              planned = null;
              error = null;
              page.redraw();
            },
          },
          "Back",
        ),
        h(
          "button",
          {
            type: "button",
            class: "primary",
            "aria-disabled": isBusy ? "true" : null,
            onclick: deploy,
          },
          isBusy ? "Deploying …" : "Deploy",
        ),
      ),
    );

  return {
    title: () => (known ? `Deploy ${known}` : "Deploy a service"),
    render: () => [
      heading({
        above: h("a", { href: known ? to`services/${known}` : to`services` }, known || "Services"),
        title: known ? "Deploy a new version" : "Deploy a service",
      }),
      session.can("run")
        ? null
        : callout(
            "wait",
            h("p", null, "You lack the permission “run”, so the cluster will reject the service."),
          ),
      planned ? summary(planned) : editor(),
    ],
  };
}
