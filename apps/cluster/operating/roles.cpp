// `cluster roles` shows the roles and their shares of the cluster, and changes these.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RolesOptions {
  ConnectOptions client;
  bool json = false;
  std::string role;  // Empty: list all roles.
  std::optional<double> weight;
};

int cmd_roles(const RolesOptions& options) {
  if (options.role.empty() == options.weight.has_value()) {
    return fail(Error{Errc::invalid_argument,
                      "a role is changed by its name and what is to change: batch --weight 2"});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (options.weight) {
    const Scalar weight = Scalar::from_double(*options.weight);
    auto done = ask_when_able<wire::Done>(**client, wire::SetWeightRequest{options.role, weight});
    if (!done) return fail(done.error());
    std::printf("role %s has weight %s\n", options.role.c_str(), weight.to_string().c_str());
    return 0;
  }
  auto roles = (*client)->ask<wire::RoleRows>(wire::GetRoles{});
  if (!roles) return fail(roles.error());
  Listing(operators::list_of(*roles)).print(options.json);
  return 0;
}

}  // namespace

void add_roles(CliCommand program) {
  const auto options = std::make_shared<RolesOptions>();
  const CliCommand command = program.add("roles", "List roles, or change the share of one",
                                         [options] { return cmd_roles(*options); });
  command.option("role", options->role, "The role to change; default: list all");
  command.amount("--weight", options->weight,
                 "Its share relative to that of other roles, which is 1", Scalar::thousandths(1),
                 rules::weight_max);
  command.flag("--json", options->json, "An array of objects instead of a table");
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster roles\n  cluster roles batch --weight 2\n\n"
      "Free resources go to the role that has the smallest share for its weight. Running tasks "
      "are\n"
      "not affected. `cluster quota` sets what a role is guaranteed, and its limit.");
}

}  // namespace cluster::app
