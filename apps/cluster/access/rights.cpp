// `cluster rights` shows and changes who may do what. `cluster can-i` checks a permission.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <memory>

#include "access/lapse_warnings.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"
#include "grant_warning.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RightsOptions {
  ConnectOptions client;
  ChangeOptions change;
  bool json = false;
  std::string principal;
  std::vector<std::string> rights;
  GrantOptions scope;
};

// Says why the caller may not see everybody's grants; empty if they may.
std::string refusal_of_list(const Client& client) {
  const auto check = client.access_api().check("permissions").get();
  return check ? check->reason : "";
}

int print_grant(const GrantRecord& grant, bool json) {
  if (json) return print_changed_row(list_of(std::vector{grant}, wall_now()));
  const std::string rights = fmt::format("{}", fmt::join(grant.rights, ", "));
  std::printf("%s has: %s\n", grant.id.c_str(), rights.empty() ? "nothing" : rights.c_str());
  return 0;
}

int cmd_rights(const RightsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto grants = (*client)->access_api().list_grants().get();
  if (!grants) return fail(grants.error());
  // People without the permission `permissions` see only the grants that concern them.
  const std::string refusal = grants->empty() ? refusal_of_list(**client) : "";
  if (grants->empty() && refusal.empty() && !options.json) {
    complain(
        "no grant is stored, so the cluster belongs to its owner: the users admin and local, or "
        "everybody if it is insecure");
  }
  if (const std::string& only = options.client.project; !only.empty())
    std::erase_if(*grants, [&](const GrantRecord& one) {
      return one.job.empty() || !is_in_project(only, one.job);
    });
  print(list_of(*grants, wall_now()), options.json);
  if (refusal.empty()) return 0;
  return fail(
      {Errc::permission, "you have no permissions, and may not see those of others: " + refusal});
}

int cmd_grant(const RightsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto grant = (*client)
                         ->access_api()
                         .grant(options.principal, options.rights, options.scope, options.change)
                         .get();
  if (!grant) return fail(grant.error());
  warn_of_grant(options.rights, !grant->role.empty() || !grant->job.empty());
  return print_grant(*grant, options.json);
}

int cmd_revoke(const RightsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto left = (*client)
                        ->access_api()
                        .revoke(options.principal, options.rights, options.scope, options.change)
                        .get();
  if (!left) return fail(left.error());
  warn_of_lapsed_workloads(**client);
  return print_grant(*left, options.json);
}

int cmd_can_i(const RightsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  PermissionOptions scope{.role = options.scope.role, .job = options.scope.job};
  if (!options.scope.users.empty()) scope.user = options.scope.users.front();
  const auto check = (*client)->access_api().check(options.rights.front(), scope).get();
  if (!check) return fail(check.error());
  if (options.json) {
    std::printf("%s\n", record_to_json(*check, 2).c_str());
  } else if (check->is_allowed) {
    std::printf("yes%s\n",
                check->is_enforced ? "" : ": everybody may, because the cluster is insecure");
  } else {
    std::printf("no: %s\n", with_called_name(check->reason).c_str());
  }
  return check->is_allowed ? 0 : 1;
}

int print_host_privileges(const Client& client, bool json) {
  const auto report = client.access_api().host_privileges().get();
  if (!report) return fail(report.error());
  if (json) {
    std::printf("%s\n", record_to_json(*report, 2).c_str());
    return 0;
  }
  std::string text = report->workloads.empty() ? "Nothing has host privileges.\n"
                                               : "These have host privileges:\n";
  for (const PrivilegedWorkload& one : report->workloads)
    text += fmt::format("  {} {}: {}\n", one.kind, one.name, fmt::join(one.privileges, ", "));
  if (!report->grants.empty())
    text += fmt::format("\nThese grants lack the permission host:\n  {}\n",
                        fmt::join(report->grants, "\n  "));
  std::fputs(for_terminal(text).c_str(), stdout);
  return 0;
}

int cmd_host_privileges(const RightsOptions& options) {
  auto client = CliClient::open(options.client);
  return client ? print_host_privileges(**client, options.json) : fail(client.error());
}

void add_host_command(CliCommand rights, const std::shared_ptr<RightsOptions>& options) {
  const CliCommand list = rights.add("host", "List the jobs and users that rely on host privileges",
                                     [options] { return cmd_host_privileges(*options); });
  list.json(options->json);
  add_client(list, options->client);
}

constexpr const char* rights_help =
    "Permissions: view, output, run, run-as, host, kill, exec, framework, keys, secrets, agents, "
    "members, permissions, ingress; or viewer, developer, operator, admin";

void add_object(CliCommand command, RightsOptions& options) {
  command.option("--role", options.scope.role, "Only for this role and its subroles; may end in *");
  command.option("--job", options.scope.job, "Only for this job or framework; may end in *");
}

}  // namespace

void add_rights(CliCommand program) {
  const auto options = std::make_shared<RightsOptions>();
  const auto list = [options] { return cmd_rights(*options); };
  const CliCommand rights = program.add("rights", "Show and change permissions (RBAC)", list);
  add_show(rights, {.noun = "grant", .keys = {"principal", "id"}, .has_namesakes = true},
           [](const Client& client, const std::string&) {
             return json_of_list(client.access_api().list_grants().get());
           });
  for (const CliCommand& command :
       {rights, rights.add("list", "List them (the default subcommand)", list)}) {
    command.json(options->json);
    add_client(command, options->client);
  }
  const CliCommand grant = rights.add("grant", "Grant additional permissions",
                                      [options] { return cmd_grant(*options); });
  const CliCommand revoke =
      rights.add("revoke", "Revoke permissions", [options] { return cmd_revoke(*options); });
  const CliCommand remove =
      rights.add("remove", "Remove a whole grant", [options] { return cmd_revoke(*options); });
  for (const CliCommand& command : {grant, revoke, remove}) {
    command
        .option("principal", options->principal,
                "A user (alice), a group (group:web-team), or * for everybody")
        .required();
    add_object(command, *options);
    command.json(options->json);
    add_change_options(command, options->change, false);
    add_client(command, options->client);
  }
  grant.option("rights", options->rights, rights_help).required();
  grant
      .option("--user", options->scope.users,
              "With run-as: only as this user of the machines; may be repeated")
      .one_at_a_time();
  revoke.option("rights", options->rights, "Permissions; default: all of this grant");
  add_host_command(rights, options);
  rights.footer(
      "Examples:\n"
      "  cluster rights grant alice admin\n"
      "  cluster rights grant group:web-team developer --job 'web*'\n"
      "  cluster rights grant ci run kill --job 'build-*'\n"
      "  cluster rights grant '*' viewer\n"
      "  cluster rights revoke ci kill --job 'build-*'\n"
      "  cluster rights\n\n"
      "The owner is admin from the start: the users admin and local. Somebody must always be "
      "admin.\n"
      "The account that runs a master may do everything, through --socket and over HTTP on "
      "loopback.");
}

void add_can_i(CliCommand program) {
  const auto options = std::make_shared<RightsOptions>();
  const CliCommand command = program.add("can-i", "Check whether you have a permission",
                                         [options] { return cmd_can_i(*options); });
  command.option("right", options->rights, "A permission: view, output, run, kill, exec ...")
      .required()
      .count(1, 1);
  add_object(command, *options);
  command.json(options->json);
  command.option("--user", options->scope.users, "With run-as: this user").count(1, 1);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster can-i kill --job web-1f0c9a3b\n  cluster can-i run-as --user "
      "www-data\n\n"
      "The exit code is 0 for yes and 1 for no.");
}

}  // namespace cluster::app
