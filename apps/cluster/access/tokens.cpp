// `cluster tokens`: texts that prove who somebody is, for machines and for logging in to the web
// pages.
#include <fmt/format.h>

#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct TokensOptions {
  ConnectOptions client;
  bool json = false;
  std::string name;  // The principal of a new token; empty: the caller. Or the id of one to remove.
  std::vector<std::string> groups;
  Duration lifetime = std::chrono::hours(24 * 30);
  std::string description;
};

int cmd_tokens(const TokensOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto access = (*client)->ask<wire::AccessRows>(wire::GetAccess{});
  if (!access) return fail(access.error());
  Listing(operators::tokens_of(*access, wall_now())).print(options.json);
  return 0;
}

int cmd_make_token(const TokensOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  std::string principal = options.name;
  if (principal.empty()) {
    auto self = (*client)->ask<wire::AccessAnswer>(wire::CheckAccess{});
    if (!self) return fail(self.error());
    principal = self->principal;
  }
  if (principal.empty()) {
    return fail(
        Error{Errc::invalid_argument, "say for whom the token is: cluster tokens make NAME"});
  }
  auto token = ask_when_able<wire::TokenAnswer>(
      **client, wire::MakeTokenRequest{.principal = principal,
                                       .groups = options.groups,
                                       .lifetime = options.lifetime,
                                       .description = options.description});
  if (!token) return fail(token.error());
  // Only the token goes to standard output, so that a script can store it.
  std::printf("%s\n", token->token.c_str());
  complain(
      fmt::format("this is {} for {}; it is not shown again. To end it: cluster tokens remove {}",
                  principal, to_text(options.lifetime), token->id));
  return 0;
}

int cmd_remove_token(const TokensOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto done = (*client)->ask<wire::Done>(wire::RemoveTokenRequest{options.name});
  if (!done) return fail(done.error());
  std::printf("token %s is removed\n", options.name.c_str());
  return 0;
}

}  // namespace

void add_tokens(CliCommand program) {
  const auto options = std::make_shared<TokensOptions>();
  const auto list = [options] { return cmd_tokens(*options); };
  const CliCommand tokens = program.add("tokens", "Make texts that prove who somebody is", list);
  for (const CliCommand& command :
       {tokens, tokens.add("list", "List them, as without `list`", list)}) {
    command.flag("--json", options->json, "An array of objects instead of a table");
    add_client(command, options->client);
  }
  const CliCommand make = tokens.add("make", "Make a token, and print it once",
                                     [options] { return cmd_make_token(*options); });
  make.option("name", options->name, "Who its holder is; default: you");
  make.option("--group", options->groups, "A group of the holder; may be repeated").one_at_a_time();
  make.duration("--for", options->lifetime, "How long it is valid",
                {.least = std::chrono::seconds(1), .most = std::chrono::hours(24 * 3650)});
  make.option("--description", options->description, "What it is for, shown in the list");
  add_client(make, options->client);
  const CliCommand remove =
      tokens.add("remove", "End a token at once", [options] { return cmd_remove_token(*options); });
  remove.option("id", options->name, "Its id, from the list").required();
  add_client(remove, options->client);
  tokens.footer(
      "Examples:\n"
      "  cluster tokens make > ~/.cluster-token             # for yourself, for up to 30 days\n"
      "  cluster tokens make ci --for 2000h --description 'builds of web'\n"
      "  CLUSTER_TOKEN=~/.cluster-token cluster status\n"
      "  cluster tokens remove 1f0c9a3b5d6e7f80\n\n"
      "A token for somebody else needs the right `permissions`.");
}

}  // namespace cluster::app
