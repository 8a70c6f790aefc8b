// Logs in with a token, or through the company's OpenID provider.
import { ApiError, post, urlOf } from "../core/api.js";
import { h } from "../core/dom.js";
import { go, to } from "../core/router.js";
import { session } from "../core/session.js";
import { heading } from "../parts/basics.js";

/**
 * Only views of this page, so that a foreign link cannot lead elsewhere.
 * @param {URLSearchParams} query
 */
const nextOf = (query) => {
  const next = query.get("next") ?? "";
  return next.startsWith("/ui/") && !next.includes("\\") ? next : to``;
};

/** @param {import("../core/page.js").Page} page @returns {View} */
export function loginView(page) {
  let token = "";
  let error = page.query.get("problem") ?? ""; // Why the provider's login failed.

  const login = async (/** @type {Event} */ event) => {
    event.preventDefault();
    try {
      await post("session", JSON.stringify({ token: token.trim() }));
      await session.load();
      document.dispatchEvent(new Event("sessionchange"));
      go(nextOf(page.query), { replace: true });
    } catch (caught) {
      error = caught instanceof ApiError ? caught.message : String(caught);
      page.redraw();
    }
  };

  return {
    title: () => "Log in",
    render: () => [
      heading({ title: "Log in" }),
      h(
        "div",
        { class: "card login" },
        h(
          "form",
          { onsubmit: login },
          h("label", { for: "token" }, "Token"),
          h("input", {
            id: "token",
            type: "password",
            autocomplete: "current-password",
            required: true,
            value: token,
            "aria-describedby": error ? "login-error" : "login-help",
            "aria-invalid": error ? "true" : null,
            oninput: (/** @type {Event} */ event) => {
              token = /** @type {HTMLInputElement} */ (event.target).value;
            },
          }),
          error ? h("p", { id: "login-error", class: "callout bad", role: "alert" }, error) : null,
          h(
            "p",
            { id: "login-help", class: "quiet" },
            "An administrator creates tokens: cluster tokens --help.",
          ),
          h("button", { type: "submit", class: "primary" }, "Log in"),
        ),
        session.current.logins.includes("oidc")
          ? h(
              "p",
              null,
              "or ",
              h(
                "a",
                {
                  class: "button",
                  href: urlOf(`login?next=${encodeURIComponent(nextOf(page.query))}`),
                },
                "Log in with single sign-on",
              ),
            )
          : null,
      ),
    ],
  };
}
