// `cluster rights` shows and changes who may do what. `cluster can-i` asks for one right.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "operator/queries/group_names.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RightsOptions {
  ConnectOptions client;
  bool json = false;
  std::string principal;
  std::vector<std::string> rights;
  std::string role;
  std::string job;
  std::vector<std::string> users;
};

GrantRecord grant_of(const RightsOptions& options) {
  GrantRecord grant{.principal = operators::stored_principal(options.principal),
                    .role = options.role,
                    .job = options.job,
                    .rights = options.rights,
                    .users = options.users};
  grant.id = grant_id(grant);
  return grant;
}

void add_to(std::vector<std::string>& list, const std::vector<std::string>& more) {
  for (const std::string& one : more) {
    if (std::ranges::find(list, one) == list.end()) list.push_back(one);
  }
}

std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return text;
}

// Says why the caller may not see everybody's grants; empty if they may.
std::string refusal_of_list(CliClient& client) {
  const auto answer =
      client.ask<wire::AccessAnswer>(wire::CheckAccess{.right = Right::permissions});
  return answer ? answer->refusal : "";
}

const GrantRecord* find(const wire::AccessRows& access, const std::string& id) {
  const auto grant = std::ranges::find(access.grants, id, &GrantRecord::id);
  return grant == access.grants.end() ? nullptr : &*grant;
}

// Removes the named rights from the grant. Fails if it does not name one of them itself.
Result<void> take(GrantRecord& grant, const std::vector<std::string>& rights) {
  for (const std::string& right : rights) {
    if (std::erase(grant.rights, right) > 0) continue;
    return Error{Errc::not_found, fmt::format("the grant to {} does not name {}; it has {}",
                                              grant.id, right, joined(grant.rights))};
  }
  return {};
}

int cmd_rights(const RightsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto access = (*client)->ask<wire::AccessRows>(wire::GetAccess{});
  if (!access) return fail(access.error());
  // People without the right `permissions` see only the grants that concern them.
  const std::string refusal = access->grants.empty() ? refusal_of_list(**client) : "";
  if (access->grants.empty() && refusal.empty() && !options.json) {
    complain("nobody was granted anything yet, so everybody who can connect may do everything");
  }
  Listing(operators::grants_of(*access, wall_now())).print(options.json);
  if (refusal.empty()) return 0;
  complain("you have no rights, and may not see those of others: " + refusal);
  return 1;
}

// Adds to what the principal has for this role and job.
int cmd_grant(const RightsOptions& options) {
  GrantRecord grant = grant_of(options);
  if (std::string problem = problem_of(grant); !problem.empty()) {
    return fail(Error{Errc::invalid_argument, std::move(problem)});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto access = (*client)->ask<wire::AccessRows>(wire::GetAccess{});
  if (!access) return fail(access.error());
  if (const GrantRecord* known = find(*access, grant.id)) {
    std::vector<std::string> rights = known->rights;
    std::vector<std::string> users = known->users;
    add_to(rights, grant.rights);
    add_to(users, grant.users);
    grant.rights = std::move(rights);
    grant.users = std::move(users);
  }
  auto done = ask_when_able<wire::Done>(**client, wire::SetGrantRequest{grant});
  if (!done) return fail(done.error());
  std::printf("%s has: %s\n", grant.id.c_str(), joined(grant.rights).c_str());
  if (access->grants.empty()) complain("from now on, everybody else needs rights too");
  return 0;
}

int cmd_revoke(const RightsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto access = (*client)->ask<wire::AccessRows>(wire::GetAccess{});
  if (!access) return fail(access.error());
  const std::string id = grant_of(options).id;
  const GrantRecord* known = find(*access, id);
  if (known == nullptr) {
    if (const std::string refusal = refusal_of_list(**client); !refusal.empty()) {
      return fail(Error{Errc::permission, refusal});
    }
    return fail(Error{Errc::not_found, "there is no grant to " + id + "; see `cluster rights`"});
  }
  GrantRecord left = *known;
  if (auto taken = take(left, options.rights); !taken) return fail(taken.error());
  const bool is_over = options.rights.empty() || left.rights.empty();
  auto done = is_over ? (*client)->ask<wire::Done>(wire::RemoveGrantRequest{id})
                      : (*client)->ask<wire::Done>(wire::SetGrantRequest{left});
  if (!done) return fail(done.error());
  std::printf("%s has: %s\n", id.c_str(), is_over ? "nothing" : joined(left.rights).c_str());
  if (is_over && access->grants.size() == 1) {
    complain("there is no grant left, so everybody who can connect may do everything");
  }
  return 0;
}

int cmd_can_i(const RightsOptions& options) {
  const std::string& name = options.rights.front();
  std::optional<Right> right;
  std::vector<std::string> known;
  for (std::size_t i = 0; i < right_count; ++i) {
    known.emplace_back(to_string(static_cast<Right>(i)));
    if (known.back() == name) right = static_cast<Right>(i);
  }
  if (!right) {
    return fail(Error{Errc::invalid_argument,
                      fmt::format("there is no right '{}'; choose from {}", name, joined(known))});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  wire::CheckAccess check{.right = *right, .object = {.role = options.role, .job = options.job}};
  if (!options.users.empty()) check.object.user = options.users.front();
  auto answer = (*client)->ask<wire::AccessAnswer>(check);
  if (!answer) return fail(answer.error());
  if (!answer->refusal.empty()) {
    std::printf("no: %s\n", with_called_name(answer->refusal).c_str());
    return 1;
  }
  std::printf("yes%s\n", answer->is_enforced ? "" : ": everybody may, until a right is granted");
  return 0;
}

constexpr const char* rights_help =
    "view, output, run, run-as, kill, exec, framework, keys, secrets, agents, members, "
    "permissions; or viewer, developer, operator, admin";

void add_object(CliCommand command, RightsOptions& options) {
  command.option("--role", options.role, "Only for this role and its subroles; may end in *");
  command.option("--job", options.job, "Only for this job or framework; may end in *");
}

}  // namespace

void add_rights(CliCommand program) {
  const auto options = std::make_shared<RightsOptions>();
  const auto list = [options] { return cmd_rights(*options); };
  const CliCommand rights = program.add("rights", "Show and change who may do what", list);
  for (const CliCommand& command :
       {rights, rights.add("list", "List them, as without `list`", list)}) {
    command.flag("--json", options->json, "An array of objects instead of a table");
    add_client(command, options->client);
  }
  const CliCommand grant = rights.add("grant", "Give rights, beside those that somebody has",
                                      [options] { return cmd_grant(*options); });
  const CliCommand revoke =
      rights.add("revoke", "Take rights back", [options] { return cmd_revoke(*options); });
  for (const CliCommand& command : {grant, revoke}) {
    command
        .option("principal", options->principal,
                "A user (alice), a group (group:web-team), or * for everybody")
        .required();
    add_object(command, *options);
    add_client(command, options->client);
  }
  grant.option("rights", options->rights, rights_help).required();
  grant
      .option("--user", options->users,
              "With run-as: only as this user of the machines; may be repeated")
      .one_at_a_time();
  revoke.option("rights", options->rights, "Which; default: all of this grant");
  rights.footer(
      "Examples:\n"
      "  cluster rights grant alice admin                   # the first: permissions begin\n"
      "  cluster rights grant group:web-team developer --job 'web*'\n"
      "  cluster rights grant ci run kill --job 'build-*'\n"
      "  cluster rights grant '*' viewer\n"
      "  cluster rights revoke ci kill --job 'build-*'\n"
      "  cluster rights\n\n"
      "Until the first grant everybody who can connect may do everything. Somebody must always be\n"
      "admin. Processes on a master's machine that use --socket may do everything.");
}

void add_can_i(CliCommand program) {
  const auto options = std::make_shared<RightsOptions>();
  const CliCommand command = program.add("can-i", "Say whether you have a right, and why not",
                                         [options] { return cmd_can_i(*options); });
  command.option("right", options->rights, "view, output, run, run-as, kill, exec ...")
      .required()
      .count(1, 1);
  add_object(command, *options);
  command.option("--user", options->users, "With run-as: this user").count(1, 1);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster can-i kill --job web-1f0c9a3b\n  cluster can-i run-as --user "
      "www-data\n\n"
      "The exit code is 0 for yes and 1 for no.");
}

}  // namespace cluster::app
