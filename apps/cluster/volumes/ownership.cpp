// `cluster volumes use` chooses the copy that an instance starts on, and `cluster volumes assign`
// gives a volume to a role.
#include <cstdio>

#include "cluster/client/json.hpp"
#include "text.hpp"
#include "volumes/subcommands.hpp"

namespace cluster::app {
namespace {

struct UseVolumeArguments : UseVolumeOptions {
  std::string volume;
};

struct AssignVolumeOptions {
  std::string volume;
  std::string role;
  bool is_for_all = false;
};

int cmd_use_volume(const VolumeScope& scope, const UseVolumeArguments& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto used =
      (*client)
          ->volume_api()
          .use(options.volume, static_cast<const UseVolumeOptions&>(options), scope.change)
          .get();
  if (!used) return fail(used.error());
  if (scope.json) std::puts(record_to_json(*used, 2).c_str());
  if (scope.json) return 0;
  const std::string what =
      options.empty ? "an empty volume " + used->name : "its volumes on agent " + used->agent;
  std::printf("instance %s uses %s; no other copy is deleted\n", used->instance.c_str(),
              what.c_str());
  return 0;
}

int cmd_assign_volume(const VolumeScope& scope, const AssignVolumeOptions& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const VolumeLookupOptions lookup{.agent = scope.agent,
                                   .idempotency_key = scope.change.idempotency_key};
  const auto copies =
      options.is_for_all
          ? (*client)->volume_api().share(options.volume, lookup).get()
          : (*client)->volume_api().assign(options.volume, options.role, lookup).get();
  if (!copies) return fail(copies.error());
  if (scope.json) std::puts(record_to_json(*copies, 2).c_str());
  if (scope.json) return 0;
  const std::string owner = options.is_for_all ? "all roles" : "role " + options.role;
  for (const VolumeRef& copy : *copies) {
    std::printf("volume %s on %s belongs to %s\n", copy.name.c_str(), copy.hostname.c_str(),
                owner.c_str());
  }
  return 0;
}

}  // namespace

void add_volume_ownership(CliCommand volumes, const std::shared_ptr<VolumeScope>& scope) {
  const auto choice = std::make_shared<UseVolumeArguments>();
  const CliCommand use =
      volumes.add("use", "Choose the copy of a volume that its instance starts on",
                  [scope, choice] { return cmd_use_volume(*scope, *choice); });
  use.option("volume", choice->volume, "A volume of a service").not_empty().required();
  const CliOption on = use.option("--on", choice->agent,
                                  "Use the instance's volumes on this agent: its id or host name")
                           .not_empty()
                           .completes({Names::agents});
  use.flag("--empty", choice->empty, "Start with an empty volume").excludes(on);
  use.option("--instance", choice->instance, "The instance, if several have such a volume: db.0");
  add_change_options(use, scope->change);
  use.json(scope->json);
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
  add_change_options(assign, scope->change, false);
  assign.json(scope->json);
  add_client(assign, scope->client);
  assign.footer(
      "Examples:\n"
      "  cluster volumes assign reports --role finance\n"
      "  cluster volumes assign models --all-roles --agent web-7\n\n"
      "A new volume belongs to the role of its first task. Running tasks keep their mounts.");
}

}  // namespace cluster::app
