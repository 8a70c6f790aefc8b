// Shows who may do what: grants, tokens, and a check of single rights.
import { ApiError, get, path, post } from "../core/api.js";
import { h } from "../core/dom.js";
import { dateText } from "../core/format.js";
import { to } from "../core/router.js";
import { session } from "../core/session.js";
import { actionButton } from "../parts/action.js";
import { adviceFor, badge, callout, heading, since } from "../parts/basics.js";
import { notify } from "../parts/notice.js";
import { RowList } from "../parts/row_list.js";

/** @typedef {import("../core/page.js").Page} Page */

/** @type {[string, string][]} */
const SETS = [
  ["viewer", "see everything"],
  ["developer", "run, stop and inspect jobs and tasks"],
  ["operator", "everything except permissions"],
  ["admin", "everything"],
];
/** @type {[string, string][]} */
const RIGHTS = [
  ["view", "see the cluster, its jobs and tasks"],
  ["output", "read the output and files of tasks"],
  ["run", "submit, change and stop jobs and services"],
  ["run-as", "run tasks as a named user"],
  ["host", "run and enter tasks with privileges on the machine"],
  ["kill", "kill single tasks"],
  ["exec", "run commands in tasks"],
  ["framework", "register frameworks"],
  ["keys", "use the key-value store"],
  ["secrets", "store and use secrets"],
  ["agents", "drain agents, and set the weights and quotas of roles"],
  ["members", "change the masters"],
  ["ingress", "read all routes, and share ACME certificates"],
  ["permissions", "change grants and tokens"],
];

/** @type {[string, string][]} */
const PARTS = [
  ["permissions", "Grants"],
  ["permissions/tokens", "Tokens"],
  ["permissions/check", "Check a permission"],
];

/** @param {string} chosen @param {Content[]} content */
const withTabs = (chosen, ...content) => [
  heading({ title: "Permissions" }),
  h(
    "nav",
    { class: "tabs", "aria-label": "Parts" },
    PARTS.map(([where, label]) =>
      h(
        "a",
        { key: where, href: to`` + where, "aria-current": where === chosen ? "page" : null },
        label,
      ),
    ),
  ),
  session.current.is_enforced
    ? null
    : callout(
        "wait",
        h("strong", null, "Everybody who can connect may do everything"),
        h("p", null, "This cluster is insecure. Start its masters and agents with certificates."),
      ),
  ...content,
];

/**
 * A form whose fields are kept in `values`.
 * @param {Page} page @param {Record<string, string>} values
 * @param {() => Promise<void>} send
 */
function formOf(page, values, send) {
  /** @type {ApiError | null} */
  let error = null;
  const submit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    error = null;
    try {
      await send();
    } catch (caught) {
      error = caught instanceof ApiError ? caught : new ApiError(0, String(caught));
    }
    page.redraw();
  };
  return {
    /** @param {string} name @param {string} label @param {object} [props] @param {string} [help] */
    field: (name, label, props, help) =>
      h(
        "div",
        { key: name, class: "field" },
        h("label", { for: `field-${name}` }, label),
        h("input", {
          id: `field-${name}`,
          type: "text",
          autocomplete: "off",
          spellcheck: "false",
          value: values[name],
          "aria-describedby": help ? `help-${name}` : null,
          oninput: (/** @type {Event} */ event) => {
            values[name] = /** @type {HTMLInputElement} */ (event.target).value;
          },
          ...props,
        }),
        help ? h("small", { id: `help-${name}` }, help) : null,
      ),
    /** @param {string} name @param {string} label @param {[string, string][]} choices */
    choice: (name, label, choices) =>
      h(
        "div",
        { key: name, class: "field" },
        h("label", { for: `field-${name}` }, label),
        h(
          "select",
          {
            id: `field-${name}`,
            value: values[name],
            onchange: (/** @type {Event} */ event) => {
              values[name] = /** @type {HTMLSelectElement} */ (event.target).value;
              page.redraw();
            },
          },
          choices.map(([value, shown]) => h("option", { value }, shown)),
        ),
      ),
    /** @param {string} button @param {Content[]} fields */
    render: (button, ...fields) =>
      h(
        "form",
        { class: "card", onsubmit: submit },
        h("div", { class: "fields" }, fields),
        error
          ? h(
              "div",
              { class: "callout bad", role: "alert" },
              h("p", null, error.message),
              adviceFor(error),
            )
          : null,
        h("div", { class: "buttons" }, h("button", { type: "submit", class: "primary" }, button)),
      ),
  };
}

/** @param {string} text "a, b c" */
const words = (text) => text.split(/[\s,]+/).filter(Boolean);

/** @param {string} id */
async function removeFormer(id) {
  try {
    await post(path`grants/${id}/remove`);
  } catch (caught) {
    if (!(caught instanceof ApiError)) throw caught;
    if (caught.status === 404) return;
    const text = `The new grant is added, but the former one still applies: ${caught.message}`;
    throw new ApiError(caught.status, text, caught.right);
  }
}

/** @param {Page} page @returns {View} */
export function grantsView(page) {
  const nothing = { principal: "", rights: "developer", role: "", job: "", users: "" };
  /** @type {Record<string, string>} */
  const values = { ...nothing };
  let isOpen = false;
  let changed = ""; // The id of the grant that the form replaces.
  const form = formOf(page, values, async () => {
    const { principal, rights, role, job, users } = values;
    const grant = { principal, role, job, rights: words(rights), users: words(users) };
    const { id } = await post("grants", JSON.stringify(grant));
    // Principal and scope make the id, so a change of them has added a grant.
    if (changed !== "" && changed !== id) await removeFormer(changed).finally(() => page.refresh());
    notify(`${principal} has: ${grant.rights.join(", ")}`);
    Object.assign(values, nothing);
    changed = "";
    isOpen = false;
    page.refresh();
  });
  /** @param {GrantRow} grant */
  const change = (grant) => {
    for (const name of Object.keys(nothing)) {
      values[name] = String(grant[/** @type {keyof GrantRow} */ (name)]).replaceAll(",", ", ");
    }
    changed = grant.id;
    isOpen = true;
    page.redraw();
    requestAnimationFrame(() => document.getElementById("field-rights")?.focus());
  };

  /** @type {RowList<GrantRow>} */
  const grants = new RowList(page, {
    path: "grants",
    noun: "grant",
    key: (grant) => grant.id,
    empty: h("p", null, "Nobody has been granted anything yet."),
    columns: [
      {
        label: "Principal",
        sort: "principal",
        cell: ({ principal }) => (principal === "*" ? "everybody" : principal),
      },
      {
        label: "Permission",
        cell: ({ rights, users }) => [
          rights.replaceAll(",", ", "),
          users ? h("small", null, `as ${users.replaceAll(",", ", ")}`) : null,
        ],
      },
      {
        label: "Scope",
        cell: ({ role, job }) =>
          [role ? `role ${role}` : "", job ? `job ${job}` : ""].filter(Boolean).join(", ") ||
          "the whole cluster",
      },
      { label: "Granted by", isWide: true, cell: (grant) => grant.set_by },
      {
        label: "Age",
        sort: "set",
        isNumber: true,
        isWide: true,
        cell: (grant) => since(grant.set),
      },
      {
        label: "Actions",
        cell: (grant) => [
          h(
            "button",
            { key: "change", type: "button", class: "quiet", onclick: () => change(grant) },
            "Change",
          ),
          actionButton(
            {
              label: "Remove",
              right: "permissions",
              path: path`grants/${grant.id}/remove`,
              question: `Revoke these permissions from ${grant.principal}?`,
              effect: `${grant.principal} loses: ${grant.rights.replaceAll(",", ", ")}. This applies immediately. Running tasks continue.`,
              done: `${grant.principal} has lost these permissions.`,
              isDangerous: true,
              isQuiet: true,
            },
            page,
          ),
        ],
      },
    ],
  });

  const opener = () =>
    h(
      "button",
      {
        type: "button",
        class: "primary",
        "aria-expanded": String(isOpen),
        onclick: () => {
          isOpen = !isOpen;
          if (changed !== "") Object.assign(values, nothing);
          changed = "";
          page.redraw();
        },
      },
      "Grant permissions",
    );
  const known = [...SETS, ...RIGHTS];
  return {
    title: () => "Permissions",
    render: () =>
      withTabs(
        "permissions",
        session.can("permissions") && session.current.is_enforced
          ? h("div", { key: "opener" }, opener())
          : null,
        isOpen
          ? form.render(
              changed === "" ? "Grant" : "Replace the grant",
              form.field(
                "principal",
                "Principal",
                { required: true },
                "A name, “group:NAME”, or “*” for everybody.",
              ),
              form.field(
                "rights",
                "Permission",
                { required: true, list: "rights" },
                "One or more, such as “viewer” or “run, kill”. They replace what this name has for the same role and job.",
              ),
              h(
                "datalist",
                { id: "rights" },
                known.map(([name, meaning]) => h("option", { value: name }, meaning)),
              ),
              form.field("role", "Only for the role", {}, "Empty: for all."),
              form.field(
                "job",
                "Only for the job",
                { placeholder: "web-*" },
                "Also a service or a framework. Empty: for all.",
              ),
              form.field("users", "Only as these users", {}, "For the permission “run-as”."),
            )
          : null,
        grants.render(),
        h(
          "details",
          { class: "card" },
          h("summary", null, "What the permissions mean"),
          h(
            "dl",
            { class: "facts" },
            known.map(([name, meaning]) =>
              h("div", { key: name }, h("dt", null, name), h("dd", null, meaning)),
            ),
          ),
        ),
      ),
    changed: () => grants.changed(),
  };
}

/** @type {[string, string][]} */
const LIFETIMES = [
  ["24h", "one day"],
  ["720h", "30 days"],
  ["8760h", "one year"],
];

/** @param {Page} page @returns {View} */
export function tokensView(page) {
  const nothing = { principal: "", groups: "", lifetime: "720h", description: "" };
  /** @type {Record<string, string>} */
  const values = { ...nothing };
  /** @type {{principal: string, token: string} | null} */
  let made = null;
  const form = formOf(page, values, async () => {
    const { token } = await post(
      "tokens",
      JSON.stringify({ ...values, groups: words(values.groups) }),
    );
    made = { principal: values.principal, token };
    Object.assign(values, nothing);
    page.refresh();
  });

  /** @type {RowList<TokenRow>} */
  const tokens = new RowList(page, {
    path: "tokens",
    noun: "token",
    key: (token) => token.id,
    empty: h(
      "p",
      null,
      "There is no token. Tokens are for programs, and for logins to these pages.",
    ),
    columns: [
      {
        label: "Token",
        sort: "principal",
        cell: (token) => [token.principal, h("small", null, token.description || token.id)],
      },
      { label: "Groups", isWide: true, cell: ({ groups }) => groups.replaceAll(",", ", ") || "–" },
      {
        label: "Expires",
        sort: "expires",
        cell: ({ expires }) =>
          new Date(expires).getTime() < Date.now()
            ? badge("failed", "", "expired")
            : dateText(expires),
      },
      { label: "Created by", isWide: true, cell: (token) => token.made_by },
      {
        label: "Age",
        sort: "made",
        isNumber: true,
        isWide: true,
        cell: (token) => since(token.made),
      },
      {
        label: "Actions",
        cell: (token) =>
          actionButton(
            {
              label: "Remove",
              right: "permissions",
              path: path`tokens/${token.id}/remove`,
              question: `Remove this token of ${token.principal}?`,
              effect: "Programs that use it are rejected at once, and logins with it end.",
              done: "The token is removed.",
              // Everybody may remove their own ones.
              object: token.principal === session.current.principal ? { rights: ["permissions"] } : null,
              isDangerous: true,
              isQuiet: true,
            },
            page,
          ),
      },
    ],
  });
  return {
    title: () => "Tokens",
    render: () =>
      withTabs(
        "permissions/tokens",
        made
          ? callout(
              "good",
              h("strong", null, `The token of ${made.principal}`),
              h("p", null, "Copy it now: it is not shown again."),
              h("pre", { class: "token" }, made.token),
            )
          : null,
        session.can("permissions") && session.current.is_enforced
          ? form.render(
              "Create a token",
              form.field(
                "principal",
                "Principal",
                { required: true },
                "The name that its user has in grants.",
              ),
              form.field("groups", "Groups", {}, "Their grants apply too."),
              form.choice("lifetime", "Valid for", LIFETIMES),
              form.field("description", "Description", {}),
            )
          : null,
        tokens.render(),
      ),
    changed: () => tokens.changed(),
  };
}

/** @param {Page} page @returns {View} */
export function checkView(page) {
  /** @type {Record<string, string>} */
  const values = { principal: "", right: "run", role: "", job: "" };
  /** @type {{principal: string, is_allowed: boolean, why: string} | null} */
  let answer = null;
  const form = formOf(page, values, async () => {
    answer = null;
    answer = await get(`access?${new URLSearchParams(values)}`);
  });
  return {
    title: () => "Check a permission",
    render: () =>
      withTabs(
        "permissions/check",
        form.render(
          "Check",
          form.field("principal", "Principal", { placeholder: "you" }, "A name, or “group:NAME”."),
          form.choice(
            "right",
            "Permission",
            RIGHTS.map(([name, meaning]) => [name, `${name}: ${meaning}`]),
          ),
          form.field("role", "Role", {}),
          form.field("job", "Job or service", {}),
        ),
        answer
          ? callout(
              answer.is_allowed ? "good" : "bad",
              h("strong", null, answer.is_allowed ? "Yes" : "No"),
              h(
                "p",
                { role: "status" },
                answer.why || `${answer.principal || "Everybody"} may do this.`,
              ),
            )
          : null,
      ),
  };
}
