// `cluster identities`: the machines and users that have certificates from the cluster's own CA.
#include <fmt/format.h>

#include <cstdio>
#include <memory>

#include "access/lapse_warnings.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "listing.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct IdentitiesCommand {
  ConnectOptions client;
  bool json = false;
  std::string name;
};

std::string certificate_state(const IdentityInfo& identity) {
  if (identity.is_revoked) return "revoked";
  const Duration left = identity.expires_at - wall_now();
  return left > Duration() ? "valid for " + age_text(left) : "expired";
}

int run_identities(const IdentitiesCommand& options, bool revokes) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto identities = (revokes ? (*client)->authority_api().revoke_identity(options.name)
                                   : (*client)->authority_api().list_identities())
                              .get();
  if (!identities) return fail(identities.error());
  if (revokes && !identities->empty() && identities->front().kind == IdentityKind::user)
    warn_of_lapsed_workloads(**client);
  if (options.json) {
    std::puts(record_to_json(*identities, 2).c_str());
    return 0;
  }
  Listing list({{"id", "IDENTITY"},
                {"kind", "KIND"},
                {"name", "NAME"},
                {"hostname", "HOST"},
                {"age", "AGE"},
                {"state", "CERTIFICATE"}});
  for (const IdentityInfo& identity : *identities) {
    list.add({identity.id, std::string(word_of(identity.kind)), identity.name, identity.hostname,
              age_text(wall_now() - identity.joined_at), certificate_state(identity)});
  }
  print(list, false);
  return 0;
}

}  // namespace

void add_identities(CliCommand program) {
  const auto options = std::make_shared<IdentitiesCommand>();
  const auto common = [options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand identities = program.add_kind(
      "identities", "List and revoke machines and users",
      [options] { return run_identities(*options, false); }, common);
  add_show(identities, {.noun = "identity", .keys = {"id", "name"}},
           [](const Client& client, const std::string&) {
             return json_of_list(client.authority_api().list_identities().get());
           });
  const auto revoke = [options] { return run_identities(*options, true); };
  for (const CliCommand& command :
       {identities.add("revoke", "Lock a user or an agent out, and close its connections", revoke),
        identities.add("remove", "The same as `revoke`", revoke)}) {
    command.option("name", options->name, "An identity, a user, or an agent's id or host")
        .required()
        .not_empty();
    common(command);
  }
  identities.footer(
      "Examples:\n"
      "  cluster identities\n"
      "  cluster identities revoke alice\n\n"
      "A revoked agent is gone, with its tasks and volumes. `cluster members remove` revokes a "
      "master.");
}

}  // namespace cluster::app
