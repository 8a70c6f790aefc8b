// `cluster tokens`: texts that prove who somebody is, for machines and for logging in to the web
// pages.
#include <fmt/format.h>

#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct TokensOptions {
  ConnectOptions client;
  ChangeOptions change;
  bool json = false;
  bool aws = false;
  TokenOptions token;
  std::string id;  // The token to remove.
};

int cmd_tokens(const TokensOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto tokens = (*client)->access_api().list_tokens().get();
  if (!tokens) return fail(tokens.error());
  print(list_of(*tokens, wall_now()), options.json);
  return 0;
}

int cmd_make_token(const TokensOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto token = (*client)->access_api().create_token(options.token, options.change).get();
  if (!token) return fail(token.error());
  if (options.aws && token->aws_access_key_id.empty()) {
    static_cast<void>((*client)->access_api().remove_token(token->id).get());
    return fail(
        Error{Errc::unsupported,
              "--aws needs masters of this version with a secrets key (--secrets-key FILE)"});
  }
  const std::string text = options.aws
                               ? fmt::format("export AWS_ACCESS_KEY_ID={} AWS_SECRET_ACCESS_KEY={}",
                                             token->aws_access_key_id, token->token)
                               : token->token;
  // Only the token goes to standard output, so that a script can store it.
  std::printf("%s\n", (options.json ? record_to_json(*token, 2) : text).c_str());
  complain(
      fmt::format("this is {} for {}; it is not shown again. To end it: cluster tokens remove {}",
                  token->principal, to_text(options.token.lifetime), token->id));
  return 0;
}

int cmd_remove_token(const TokensOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto done = (*client)->access_api().remove_token(options.id, options.change).get();
  if (!done) return fail(done.error());
  if (options.json) return print_removed_name(options.id);
  std::printf("token %s is removed\n", options.id.c_str());
  return 0;
}

}  // namespace

void add_tokens(CliCommand program) {
  const auto options = std::make_shared<TokensOptions>();
  const auto list = [options] { return cmd_tokens(*options); };
  const CliCommand tokens = program.add("tokens", "Create, list and revoke access tokens", list);
  add_show(tokens, {.noun = "token", .keys = {"id"}}, [](const Client& client, const std::string&) {
    return json_of_list(client.access_api().list_tokens().get());
  });
  for (const CliCommand& command :
       {tokens, tokens.add("list", "List them (the default subcommand)", list)}) {
    command.json(options->json);
    add_client(command, options->client);
  }
  const CliCommand make = tokens.add("make", "Create a token, and print it once",
                                     [options] { return cmd_make_token(*options); });
  make.option("name", options->token.principal, "The user that it identifies; default: you");
  make.option("--group", options->token.groups, "A group of the holder; may be repeated")
      .one_at_a_time();
  make.duration("--for", options->token.lifetime, "How long it is valid",
                {.least = std::chrono::seconds(1), .most = std::chrono::hours(24 * 3650)});
  make.option("--description", options->token.description, "What it is for, shown in the list");
  make.flag("--aws", options->aws, "Print it as keys for clients of the ECS API");
  const CliCommand remove =
      tokens.add("remove", "Revoke a token", [options] { return cmd_remove_token(*options); });
  remove.option("id", options->id, "Its id, from the list").required();
  for (const CliCommand& command : {make, remove}) {
    command.json(options->json);
    add_change_options(command, options->change, false);
    add_client(command, options->client);
  }
  tokens.footer(
      "Examples:\n"
      "  cluster tokens make > ~/.cluster-token             # for yourself, for up to 30 days\n"
      "  cluster tokens make ci --for 2000h --description 'builds of web'\n"
      "  CLUSTER_TOKEN=~/.cluster-token cluster status\n"
      "  cluster tokens remove 1f0c9a3b5d6e7f80\n\n"
      "A token for another user needs the permission `permissions`.");
}

}  // namespace cluster::app
