#include "volumes/ownership.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "base/task/spec_rules.hpp"
#include "wire/service_messages.hpp"

namespace cluster::app {
namespace {

struct UseVolumeOptions {
  std::string volume;
  std::string on;
  std::string instance;
  bool is_empty = false;
};

struct AssignVolumeOptions {
  std::string volume;
  std::string role;
  bool is_for_all = false;
};

std::string instance_name(const VolumeUser& user) {
  return fmt::format("{}.{}", user.service, user.home.instance);
}

// Services that are not ordered may have volumes of the same name.
Result<VolumeUser> find_choosing_instance(const KnownVolumes& known,
                                          const UseVolumeOptions& options) {
  std::vector<VolumeUser> users;
  std::string names;
  for (const VolumeUser& user : known.users) {
    if (user.home.volume != options.volume) continue;
    if (!options.instance.empty() && options.instance != instance_name(user)) continue;
    if (!users.empty() && users.front().is_needed && !user.is_needed) continue;
    names += (users.empty() ? "" : ", ") + instance_name(user);
    users.push_back(user);
  }
  if (users.size() == 1) return users.front();
  if (users.empty()) {
    return Error{Errc::not_found,
                 fmt::format("no such instance has a volume '{}'; `cluster volumes` lists them",
                             options.volume)};
  }
  return Error{Errc::invalid_argument,
               fmt::format("several instances have a volume '{}': choose one with --instance ({})",
                           options.volume, names)};
}

int cmd_use_volume(const VolumeScope& scope, const UseVolumeOptions& options) {
  if (options.on.empty() && !options.is_empty) {
    return fail(Error{Errc::invalid_argument, "choose a copy with --on AGENT, or write --empty"});
  }
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto known = learn_volumes(**client);
  if (!known) return fail(known.error());
  const auto user = find_choosing_instance(*known, options);
  if (!user) return fail(user.error());
  wire::ChangeServiceRequest request{.name = user->service,
                                     .action = wire::ServiceAction::use_volume,
                                     .volume = {.instance = user->home.instance,
                                                .volume = options.volume,
                                                .generation = user->home.generation}};
  const auto place =
      find_volume(*known, options.is_empty ? user->home.agent : options.on, options.volume);
  if (!options.is_empty) {
    if (!place)
      return fail(Error{
          Errc::not_found,
          fmt::format("no connected agent {} has a copy of {}; `cluster volumes` lists the copies",
                      options.on, options.volume)});
    request.volume.agent = place->agent.id.value();
  } else if (place && place->user && place->row.generation == 0 && place->row.driver.empty() &&
             user->home.id.empty() && user->home.problem.empty() && place->row.problem.empty()) {
    return fail(Error{Errc::unsupported,
                      fmt::format("agent {} has not reported the identity of {}; upgrade it first",
                                  user->home.agent, options.volume)});
  }
  if (const auto done = ask_when_able<wire::Done>(**client, request); !done)
    return fail(done.error());
  fmt::print("instance {} uses {}; no other copy is deleted\n", instance_name(*user),
             options.is_empty ? "an empty volume " + options.volume
                              : "its volumes on agent " + request.volume.agent);
  return 0;
}

// Each agent that has used an external volume stores its role.
Result<std::vector<AgentRecord>> find_assigned_agents(const KnownVolumes& known,
                                                      const std::string& agent,
                                                      const std::string& volume) {
  const auto meant = find_volume(known, agent, volume);
  std::vector<AgentRecord> agents;
  if (meant && meant->row.driver.empty()) return std::vector{meant->agent};
  for (const auto& answer : known.answers) {
    const auto place = find_volume(known, answer.agent.id.value(), volume);
    if (place && !place->row.driver.empty()) agents.push_back(place->agent);
  }
  if (agents.empty()) return meant.error();
  return agents;
}

int cmd_assign_volume(const VolumeScope& scope, const AssignVolumeOptions& options) {
  if (!options.is_for_all) {
    std::string problem = options.role.empty() ? "name a role with --role, or write --all-roles"
                                               : rules::problem_of_role(options.role);
    if (!problem.empty()) return fail(Error{Errc::invalid_argument, std::move(problem)});
  }
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  auto known = learn_volumes(**client);
  if (!known) return fail(known.error());
  // Other teams may have volumes of this name on other agents, so only an instance's own is
  // implied.
  if (!owner_of_volume(options.volume)) known->users.clear();
  const auto agents = find_assigned_agents(*known, scope.agent, options.volume);
  if (!agents) return fail(agents.error());
  const wire::ChangeVolume request{
      .name = options.volume,
      .action = wire::VolumeAction::assign,
      .other = options.is_for_all ? std::string(cluster::all_roles) : options.role};
  for (const AgentRecord& agent : *agents) {
    const auto done =
        (*client)->admin().ask_at(agent.endpoint, request, scope.client.timeout).get();
    if (!done) return fail(done.error());
    fmt::print("volume {} on {} belongs to {}\n", options.volume, agent.hostname,
               options.is_for_all ? "all roles" : "role " + options.role);
  }
  return 0;
}

}  // namespace

void add_volume_ownership(CliCommand volumes, const std::shared_ptr<VolumeScope>& scope) {
  const auto choice = std::make_shared<UseVolumeOptions>();
  const CliCommand use =
      volumes.add("use", "Choose the copy of a volume that its instance starts on",
                  [scope, choice] { return cmd_use_volume(*scope, *choice); });
  use.option("volume", choice->volume, "A volume of a service").not_empty().required();
  const CliOption on = use.option("--on", choice->on,
                                  "Use the instance's volumes on this agent: its id or host name")
                           .not_empty();
  use.flag("--empty", choice->is_empty, "Start with an empty volume").excludes(on);
  use.option("--instance", choice->instance, "The instance, if several have such a volume: db.0");
  add_client(use, scope->client);
  use.footer(
      "Examples:\n"
      "  cluster volumes use db.0.data --on web-7\n"
      "  cluster volumes use db.0.data --empty\n\n"
      "The instance restarts on the chosen copy, which becomes the newest generation.\n"
      "No other copy is deleted.");

  const auto owner = std::make_shared<AssignVolumeOptions>();
  const CliCommand assign = volumes.add("assign", "Give a volume to a role", [scope, owner] {
    return cmd_assign_volume(*scope, *owner);
  });
  assign.option("volume", owner->volume, "The volume's name").not_empty().required();
  const CliOption role =
      assign.option("--role", owner->role, "Only tasks of this role may mount it");
  assign.flag("--all-roles", owner->is_for_all, "Tasks of all roles may mount it").excludes(role);
  assign.option("--agent", scope->agent, "The agent, if several have such a volume");
  add_client(assign, scope->client);
  assign.footer(
      "Examples:\n"
      "  cluster volumes assign reports --role finance\n"
      "  cluster volumes assign models --all-roles --agent web-7\n\n"
      "A new volume belongs to the role of its first task. Running tasks keep their mounts.");
}

}  // namespace cluster::app
