// `cluster join-tokens`: the tokens with which machines join and users log in.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "grant_warning.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct JoinTokensCommand {
  ConnectOptions client;
  bool json = false;
  std::string kind = "agent";
  std::string addresses;
  JoinTokenOptions token;
  std::string id;
};

Cell invited_rights(const JoinTokenInfo& token) {
  if (token.rights.empty()) return Cell::none();
  return fmt::format("{}{}{}", fmt::join(token.rights, ","),
                     token.role.empty() ? "" : " role=" + token.role,
                     token.project.empty() ? "" : " project=" + token.project);
}

int list_join_tokens(const JoinTokensCommand& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto tokens = (*client)->authority_api().list_join_tokens().get();
  if (!tokens) return fail(tokens.error());
  if (const std::string& project = options.client.project; !project.empty())
    std::erase_if(*tokens, [&](const JoinTokenInfo& token) { return token.project != project; });
  if (options.json) {
    std::puts(record_to_json(*tokens, 2).c_str());
    return 0;
  }
  Listing list({{"id", "TOKEN"},
                {"kind", "FOR"},
                {"used", "USED"},
                {"expires", "EXPIRES IN"},
                {"created_by", "CREATED BY"},
                {"rights", "RIGHTS"}});
  for (const JoinTokenInfo& token : *tokens) {
    const Duration left = token.expires_at - wall_now();
    list.add(
        {token.id, token.user.empty() ? std::string(word_of(token.kind)) : "user " + token.user,
         token.uses == 0 ? std::to_string(token.used)
                         : fmt::format("{} of {}", token.used, token.uses),
         left > Duration() ? age_text(left) : "expired", token.created_by, invited_rights(token)});
  }
  print(list, false);
  return 0;
}

int create_join_token(JoinTokensCommand options) {
  if (options.kind == "master") options.token.kind = IdentityKind::master;
  if (options.kind == "user") options.token.kind = IdentityKind::user;
  options.token.project = options.client.project;
  if (!options.addresses.empty()) {
    const auto addresses = parse_endpoints(options.addresses);
    if (!addresses) return fail(addresses.error());
    options.token.addresses = *addresses;
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto token = (*client)->authority_api().create_join_token(options.token).get();
  if (!token) return fail(token.error());
  warn_of_grant(options.token.rights,
                !options.token.project.empty() || !options.token.role.empty());
  std::puts((options.json ? record_to_json(*token, 2) : token->token).c_str());
  const std::string command = options.kind == "user" ? "login" : "join --as " + options.kind;
  complain(fmt::format("use it within {} with `cluster {} TOKEN`; it is not shown again",
                       to_text(options.token.lifetime), command));
  return 0;
}

int remove_join_token(const JoinTokensCommand& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (const auto done = (*client)->authority_api().remove_join_token(options.id).get(); !done)
    return fail(done.error());
  if (options.json) return print_removed_name(options.id);
  std::printf("join token %s is removed\n", options.id.c_str());
  return 0;
}

}  // namespace

void add_join_tokens(CliCommand program) {
  const auto options = std::make_shared<JoinTokensCommand>();
  const auto common = [options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand tokens = program.add_kind(
      "join-tokens", "Let machines join and users log in",
      [options] { return list_join_tokens(*options); }, common);
  add_show(tokens, {.noun = "join token", .keys = {"id"}},
           [](const Client& client, const std::string&) {
             return json_of_list(client.authority_api().list_join_tokens().get());
           });
  const CliCommand create = tokens.add("create", "Create a token, and print it once",
                                       [options] { return create_join_token(*options); });
  create.option("kind", options->kind, "Who may use it")
      .one_of({"agent", "master", "user"})
      .shows_default();
  create.option("name", options->token.user, "The user's name");
  create
      .option("--idempotency-key", options->token.idempotency_key,
              "A command that is repeated with the same key creates no second token")
      .not_empty();
  create
      .option("--rights", options->token.rights,
              "A permission that the user gets, or `ingress` or `work:SPACE` for agents; may be "
              "repeated")
      .one_at_a_time();
  create
      .option("--role", options->token.role,
              "Limit the permissions to this role; --project limits them to a project")
      .not_empty();
  create.duration("--for", options->token.lifetime, "How long it is valid",
                  {.least = std::chrono::seconds(1)});
  create.number("--uses", options->token.uses, "How many may use it; 0: any number", 0, 1000)
      .shows_default();
  create.option("--address", options->addresses,
                "HOST:PORT,... at which newcomers reach masters; default: the members' addresses");
  common(create);
  const CliCommand remove =
      tokens.add("remove", "Invalidate a token", [options] { return remove_join_token(*options); });
  remove.option("id", options->id, "Its id, from the list").required();
  common(remove);
  tokens.footer(
      "Examples:\n"
      "  cluster join-tokens create agent --uses 20 --for 1h\n"
      "  cluster join-tokens create agent --rights ingress\n"
      "  cluster join-tokens create master\n"
      "  cluster join-tokens create user alice --rights developer --project shop");
}

}  // namespace cluster::app
