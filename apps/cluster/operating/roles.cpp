// `cluster roles` shows the roles and their shares of the cluster, and changes these.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RolesOptions {
  ConnectOptions client;
  ChangeOptions change;
  bool json = false;
  std::string role;  // Empty: list all roles.
  std::optional<double> weight;
};

int cmd_roles(const RolesOptions& options) {
  if (options.role.empty() == options.weight.has_value()) {
    return fail(Error{Errc::invalid_argument,
                      "a role is changed by its name and what is to change: batch --weight 2"});
  }
  if (!options.weight &&
      (options.change.expected_revision || !options.change.idempotency_key.empty()))
    return fail({Errc::invalid_argument, "--expect-revision and --idempotency-key need --weight"});
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto within = (*client)->role_to_list(options.role, options.client.project);
  if (!within) return fail(within.error());
  if (options.weight) {
    const auto role =
        (*client)->role_api().set_weight(options.role, *options.weight, options.change).get();
    if (!role) return fail(role.error());
    if (options.json) return print_changed_row(list_of(std::vector{*role}));
    std::printf("role %s has weight %s\n", options.role.c_str(), role->weight.to_string().c_str());
    return 0;
  }
  const auto roles = (*client)->role_api().list({.role = *within}).get();
  if (!roles) return fail(roles.error());
  print(list_of(*roles), options.json);
  return 0;
}

int cmd_remove_role(const RolesOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto done = (*client)->role_api().remove(options.role, options.change).get();
  if (!done) return fail(done.error());
  if (options.json) return print_removed_name(options.role);
  std::printf("role %s has no quota and the default weight\n", options.role.c_str());
  return 0;
}

}  // namespace

void add_roles(CliCommand program) {
  const auto options = std::make_shared<RolesOptions>();
  const auto add_shared = [options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand command = program.add_kind(
      "roles", "List roles, or change the share of one", [options] { return cmd_roles(*options); },
      add_shared);
  add_show(command, {.noun = "role", .keys = {"name"}},
           [](const Client& client, const std::string&) {
             return json_of_list(client.role_api().list().get());
           });
  command.option("role", options->role, "The role to change; default: list all");
  command.amount("--weight", options->weight,
                 "Its share relative to that of other roles, which is 1", Scalar::thousandths(1),
                 rules::weight_max);
  add_change_options(command, options->change);
  const CliCommand remove = command.add("remove", "Reset the weight and the quota of a role",
                                        [options] { return cmd_remove_role(*options); });
  remove.option("role", options->role, "The role; its tasks keep running").not_empty().required();
  add_change_options(remove, options->change);
  add_shared(remove);
  command.footer(
      "Examples:\n  cluster roles\n  cluster roles batch --weight 2\n\n"
      "Free resources go to the role that has the smallest share for its weight. Running tasks "
      "are\n"
      "not affected. `cluster quota` sets what a role is guaranteed, and its limit.");
}

}  // namespace cluster::app
