// Reads the token of `join` and `login`.
#pragma once

#include <string>

#include "cli.hpp"
#include "cluster/credentials.hpp"

namespace cluster::app {

struct GivenToken {
  std::string text;
  IdentityKind kind = IdentityKind::agent;
};

void add_join_token_argument(CliCommand, std::string& argument);
// The argument is a token, a file, "-" for standard input, or empty for CLUSTER_JOIN_TOKEN.
Result<GivenToken> read_join_token(const std::string& argument);

}  // namespace cluster::app
