// How people log in to the web UI of a master, besides with tokens: with OpenID Connect.
#pragma once

#include <optional>
#include <string>

#include "cli.hpp"
#include "cluster/gateway.hpp"
#include "cluster/result.hpp"

namespace cluster::app {

struct LoginOptions {
  std::string issuer;
  std::string client;
  std::string secret_file;
  std::string scopes;
  std::string name_claim;
  std::string groups_claim;
  std::string callback;
  std::string authorities_file;
  Duration session = std::chrono::hours(12);
  bool trusts_email = false;
  std::string local_users;
};

void add_login(CliCommand, LoginOptions&);

// Returns none if no provider is named.
Result<std::optional<OidcProvider>> provider_of(const LoginOptions&);

}  // namespace cluster::app
