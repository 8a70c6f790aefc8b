// `cluster quota` sets what roles are guaranteed and the most that they may have, and shows what
// they use of it.
#include <algorithm>
#include <charconv>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>

#include "base/task/spec_rules.hpp"
#include "base/task/task_settings_fields.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/lists/amounts.hpp"
#include "operator/lists/lists.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct QuotaOptions {
  ConnectOptions client;
  bool json = false;
  std::string role;  // Only for `show`, it may be empty: all roles.
  std::optional<std::string> guarantee;
  std::optional<std::string> limit;
  std::optional<std::string> class_max;
  std::optional<std::string> priority_max;
  bool force = false;
};

// Returns the role and those within it; with an empty name, all roles.
Result<wire::RoleRows> rows_within(CliClient& client, const std::string& role) {
  auto roles = client.ask<wire::RoleRows>(wire::GetRoles{});
  if (!roles) return roles;
  std::erase_if(roles->rows, [&](const wire::RoleRow& row) {
    return !rules::is_role_within(row.record.name, role);
  });
  return roles;
}

int cmd_show_quota(const QuotaOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto roles = rows_within(**client, options.role);
  if (!roles) return fail(roles.error());
  if (roles->rows.empty() && !options.role.empty()) {
    return fail(Error{Errc::not_found, "role " + options.role +
                                           " has no quota, no framework and no task; see "
                                           "`cluster quota show`"});
  }
  Listing(operators::quotas_of(*roles)).print(options.json);
  return 0;
}

// Reads the amounts of an option. An option that is not given leaves them as they are.
Result<operators::Amounts> amounts_of(const std::optional<std::string>& text, const char* option,
                                      bool& keeps) {
  keeps = !text;
  auto amounts = operators::parse_amounts(text.value_or(""));
  if (amounts) return amounts;
  return Error{amounts.error().code, std::string(option) + ": " + amounts.error().context};
}

// Changes the limit as the options say. Returns what is wrong with them.
std::string read_importance(const QuotaOptions& options, ImportanceLimit& most) {
  if (options.class_max) {
    const auto& words = Words<TaskClass>::all;
    const auto word = std::ranges::find(words, *options.class_max);
    const bool is_none = *options.class_max == "none";
    if (!is_none && (word == words.end() || word == words.begin())) {
      return "--class-max: write best-effort, batch, production or none, not \"" +
             *options.class_max + "\"";
    }
    most.task_class = is_none ? TaskClass::standard : static_cast<TaskClass>(word - words.begin());
  }
  if (!options.priority_max) return {};
  const std::string& text = *options.priority_max;
  most.has_priority = text != "none";
  most.priority = 0;
  if (!most.has_priority) return {};
  const char* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, most.priority);
  const bool is_right = read.ec == std::errc() && read.ptr == end && most.priority <= 1'000'000;
  return is_right ? "" : "--priority-max: write a number from 0 to 1000000, or none";
}

int cmd_set_quota(const QuotaOptions& options) {
  if (!options.guarantee && !options.limit && !options.class_max && !options.priority_max) {
    return fail(Error{Errc::invalid_argument,
                      "say what to set: --guarantee 'cpus:4;mem:8GiB', --limit cpus:10, "
                      "--class-max batch, --priority-max 100, or several of them"});
  }
  wire::SetQuotaRequest request{.role = options.role,
                                .is_forced = options.force,
                                .sets_class = options.class_max.has_value(),
                                .sets_priority = options.priority_max.has_value()};
  if (std::string problem = read_importance(options, request.importance); !problem.empty()) {
    return fail(Error{Errc::invalid_argument, std::move(problem)});
  }
  auto guarantee = amounts_of(options.guarantee, "--guarantee", request.keeps_guarantee);
  if (!guarantee) return fail(guarantee.error());
  auto limit = amounts_of(options.limit, "--limit", request.keeps_limit);
  if (!limit) return fail(limit.error());
  request.guarantee = *std::move(guarantee);
  request.limit = *std::move(limit);
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto done = ask_when_able<wire::Done>(**client, request);
  if (!done) return fail(done.error());
  // Whoever may set a quota need not have the right to see it.
  const auto roles = rows_within(**client, options.role);
  if (roles && !roles->rows.empty()) Listing(operators::quotas_of(*roles)).print(false);
  return 0;
}

int cmd_remove_quota(const QuotaOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto done = ask_when_able<wire::Done>(
      **client,
      wire::SetQuotaRequest{.role = options.role, .sets_class = true, .sets_priority = true});
  if (!done) return fail(done.error());
  std::printf("role %s has no quota\n", options.role.c_str());
  return 0;
}

}  // namespace

void add_quota(CliCommand program) {
  const auto options = std::make_shared<QuotaOptions>();
  const auto show = [options] { return cmd_show_quota(*options); };
  const CliCommand quota =
      program.add("quota", "Show and set what roles are guaranteed, and their limits", show);
  const CliCommand one = quota.add("show", "Show the quotas, and what is used of them", show);
  one.option("role", options->role, "Only this role and those within it").not_empty();
  for (const CliCommand& command : {quota, one}) {
    command.flag("--json", options->json, "An array of objects instead of a table");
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
    add_client(command, options->client);
  }
  set.option("--guarantee", options->guarantee,
             "Kept for the role and those within it: 'cpus:40;mem:64GiB', or none")
      .not_empty();
  set.option("--limit", options->limit,
             "The most that they may have together: 'cpus:100;gpus:8', or none")
      .not_empty();
  set.option("--class-max", options->class_max,
             "The highest class of their jobs: best-effort, batch, production, or none")
      .not_empty();
  set.option("--priority-max", options->priority_max, "The highest priority of their jobs, or none")
      .not_empty();
  set.flag("--force", options->force, "Also guarantee more than the registered agents have");
  quota.footer(
      "Examples:\n"
      "  cluster quota set eng --guarantee cpus:40 --limit 'cpus:100;gpus:8'\n"
      "  cluster quota set eng/search --guarantee cpus:10   # a part of what eng is guaranteed\n"
      "  cluster quota set ads --class-max batch --priority-max 100\n"
      "  cluster quota show eng\n"
      "  cluster quota remove eng\n\n"
      "A job names its role: role = \"eng/search\" in its file, or `cluster run --role`.\n"
      "docs/sharing.md says who gets what, and which tasks make room for others.");
}

}  // namespace cluster::app
