#include "join_token.hpp"

#include <utility>

#include "input_file.hpp"
#include "system.hpp"

namespace cluster::app {

void add_join_token_argument(CliCommand command, std::string& argument) {
  command.option(
      "token", argument,
      "A join token, a file with it, or - for standard input; default: CLUSTER_JOIN_TOKEN");
}

Result<GivenToken> read_join_token(const std::string& argument) {
  std::string text = argument.empty() ? environment_variable("CLUSTER_JOIN_TOKEN") : argument;
  if (text.empty()) {
    return Error{Errc::invalid_argument,
                 "give a token or a file with one, or set CLUSTER_JOIN_TOKEN; "
                 "`cluster join-tokens create` prints one"};
  }
  if (text == "-" || text.starts_with('/') || path_exists(text)) {
    auto content = read_text(text);
    if (!content) return std::move(content).error();
    text = *std::move(content);
  }
  const auto contents = JoinTokenContents::parse(text);
  if (!contents) return contents.error();
  return GivenToken{.text = std::move(text), .kind = contents->kind};
}

}  // namespace cluster::app
