// `cluster quota` sets what roles are guaranteed and the most that they may have, and shows what
// they use of it.
#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "missing_object.hpp"
#include "operating/amounts.hpp"
#include "operating/change_output.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct QuotaOptions {
  ConnectOptions client;
  ChangeOptions change;
  bool json = false;
  std::string role;  // Only for `show`, it may be empty: all roles.
  std::optional<std::string> guarantee;
  std::optional<std::string> limit;
  std::optional<std::string> class_max;
  std::optional<std::string> priority_max;
  std::vector<std::string> unlimited;
};

int cmd_show_quota(const QuotaOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto within = (*client)->role_to_list(options.role, options.client.project);
  if (!within) return fail(within.error());
  const auto roles = (*client)->role_api().list({.role = *within}).get();
  if (!roles) return fail(roles.error());
  if (roles->empty() && !options.role.empty()) {
    return fail(missing_object("role", options.role,
                               "role " + options.role +
                                   " has no quota, no framework and no task; see "
                                   "`cluster quota show`"));
  }
  print(quotas_of(*roles), options.json);
  return 0;
}

Result<QuotaChange> quota_change_of(const QuotaOptions& options) {
  QuotaChange quota{.remove_priority_max = options.priority_max == "none",
                    .keep_others = true,
                    .unlimited = options.unlimited};
  if (auto known = read_class_max(options.class_max, quota.class_max); !known) return known.error();
  if (options.priority_max && !quota.remove_priority_max) {
    const auto priority = parse_whole_number(*options.priority_max, 0, 1'000'000);
    if (!priority)
      return Error{Errc::invalid_argument,
                   "--priority-max: write a number from 0 to 1000000, or none"};
    quota.priority_max = static_cast<std::uint32_t>(*priority);
  }
  auto read = read_amounts(options.guarantee, "--guarantee", quota.guarantee);
  if (read) read = read_amounts(options.limit, "--limit", quota.limit);
  if (!read) return read.error();
  return quota;
}

int cmd_set_quota(const QuotaOptions& options) {
  if (!options.guarantee && !options.limit && !options.class_max && !options.priority_max &&
      options.unlimited.empty()) {
    return fail(Error{Errc::invalid_argument,
                      "say what to set: --guarantee 'cpus:4;mem:8GiB', --limit cpus:10, "
                      "--class-max batch, --priority-max 100, or several of them"});
  }
  const auto quota = quota_change_of(options);
  if (!quota) return fail(quota.error());
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto role = (*client)->role_api().set_quota(options.role, *quota, options.change).get();
  if (!role) return fail(role.error());
  if (options.json) return print_changed_row(quotas_of({*role}));
  // Whoever may set a quota need not have the right to see it.
  const auto roles = (*client)->role_api().list({.role = options.role}).get();
  if (roles && !roles->empty()) print(quotas_of(*roles), false);
  return 0;
}

int cmd_remove_quota(const QuotaOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto done = (*client)->role_api().remove_quota(options.role, options.change).get();
  if (!done) return fail(done.error());
  if (options.json) return print_removed_name(options.role);
  std::printf("role %s has no quota\n", options.role.c_str());
  return 0;
}

}  // namespace

void add_quota(CliCommand program) {
  const auto options = std::make_shared<QuotaOptions>();
  const auto show = [options] { return cmd_show_quota(*options); };
  const CliCommand quota =
      program.add("quota", "Show and set quotas: the guarantees and limits of roles", show);
  const CliCommand one = quota.add("show", "Show quotas and their usage", show);
  const CliCommand list = quota.add("list", "The same as `show`", show);
  for (const CliCommand& command : {one, list}) {
    command.option("role", options->role, "Only this role and its sub-roles").not_empty();
  }
  for (const CliCommand& command : {quota, one, list}) {
    command.json(options->json);
    add_client(command, options->client);
  }
  const CliCommand set = quota.add("set", "Set the guarantee of a role, its limit, or both",
                                   [options] { return cmd_set_quota(*options); });
  const CliCommand remove = quota.add("remove", "Remove the guarantee and the limits of a role",
                                      [options] { return cmd_remove_quota(*options); });
  for (const CliCommand& command : {set, remove}) {
    command.option("role", options->role, "The role, such as eng or eng/search")
        .not_empty()
        .required();
    command.json(options->json);
    add_change_options(command, options->change);
    add_client(command, options->client);
  }
  set.option("--guarantee", options->guarantee,
             "Guaranteed to the role and its sub-roles: 'cpus:40;mem:64GiB', or none")
      .not_empty();
  set.option("--limit", options->limit,
             "The limit for all of them together: 'cpus:100;gpus:8', or none")
      .not_empty();
  set.option("--unlimited", options->unlimited, "Remove the limit for this resource; repeatable");
  set.option("--class-max", options->class_max,
             "The highest class of their jobs: best-effort, batch, production, or none")
      .suggests({"production", "batch", "best-effort", "none"})
      .not_empty();
  set.option("--priority-max", options->priority_max, "The highest priority of their jobs, or none")
      .not_empty();
  set.flag("--force", options->change.force,
           "Also guarantee more than the registered agents have, or name a resource that none has");
  quota.footer(
      "Examples:\n"
      "  cluster quota set eng --guarantee cpus:40 --limit 'cpus:100;gpus:8'\n"
      "  cluster quota set eng/search --guarantee cpus:10   # a part of what eng is guaranteed\n"
      "  cluster quota set ads --class-max batch --priority-max 100\n"
      "  cluster quota show eng\n"
      "  cluster quota remove eng\n\n"
      "Resources that `set` does not name keep their amounts.\n"
      "A job names its role: role = \"eng/search\" in its file, or `cluster run --role`.\n"
      "docs/operations/quotas-and-priorities.md explains fair sharing and preemption.");
}

}  // namespace cluster::app
