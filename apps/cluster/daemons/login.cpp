#include "login.hpp"

#include <utility>

#include "input_file.hpp"

namespace cluster::app {

void add_login(CliCommand command, LoginOptions& options) {
  const CliOption issuer =
      command.option("--oidc-issuer", options.issuer,
                     "URL of an OpenID Connect provider, with which people log in to the web UI");
  const auto add = [&](const char* name, std::string& value, const char* help) {
    return command.option(name, value, help).needs(issuer);
  };
  issuer.needs(command.option("--oidc-client", options.client, "The OAuth client id"));
  add("--oidc-secret-file", options.secret_file, "A file with the client's secret");
  add("--oidc-scopes", options.scopes,
      "Default: those of \"openid email profile groups\" that the provider lists, or all if it has "
      "no list");
  add("--oidc-name", options.name_claim, "The claim with the user's unique name; default: email");
  command
      .flag("--oidc-trust-email", options.trusts_email,
            "Accept an address that comes without the claim email_verified")
      .needs(issuer);
  add("--oidc-local-users", options.local_users,
      "Local users whose names logins may have: \"alice bob\", or \"*\" for all");
  add("--oidc-groups", options.groups_claim, "The claim with the user's groups; default: groups");
  add("--oidc-callback", options.callback,
      "The redirect URL: https://HOST/cluster/v1/login/callback; default: "
      "the address that the browser used");
  add("--oidc-ca", options.authorities_file,
      "The provider's CA certificate (PEM); default: those that the system trusts");
  command.duration("--oidc-session", options.session, "The session lifetime",
                   {.least = std::chrono::minutes(1)});
}

Result<std::optional<OidcProvider>> provider_of(const LoginOptions& options) {
  if (options.issuer.empty()) return std::optional<OidcProvider>();
  OidcProvider provider{.issuer = options.issuer,
                        .client_id = options.client,
                        .scopes = options.scopes,
                        .callback = options.callback,
                        .authorities_file = options.authorities_file,
                        .session = options.session,
                        .trusts_email = options.trusts_email,
                        .local_users = options.local_users};
  if (!options.name_claim.empty()) provider.name_claim = options.name_claim;
  if (!options.groups_claim.empty()) provider.groups_claim = options.groups_claim;
  if (!options.secret_file.empty()) {
    auto secret = read_secret(options.secret_file);
    if (!secret)
      return Error{Errc::invalid_argument, "--oidc-secret-file: " + secret.error().context};
    provider.client_secret = *std::move(secret);
  }
  return std::optional(std::move(provider));
}

}  // namespace cluster::app
