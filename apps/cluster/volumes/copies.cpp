// `cluster volumes snapshot`, `copy` and `grow`.
#include <cstdio>

#include "cluster/client/json.hpp"
#include "services/service_wait.hpp"
#include "text.hpp"
#include "volumes/subcommands.hpp"

namespace cluster::app {
namespace {

struct CopyVolumeArguments {
  std::string volume;
  std::string name;  // That of the copy or snapshot.
  std::string to;    // The agent; empty: the one that has the volume.
  bool force = false;
  std::uint64_t size = 0;
  WaitOption wait;
};

int cmd_snapshot(const VolumeScope& scope, const CopyVolumeArguments& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto result =
      (*client)
          ->volume_api()
          .snapshot(options.volume, {.name = options.name,
                                     .agent = scope.agent,
                                     .idempotency_key = scope.change.idempotency_key})
          .get();
  if (!result) return fail(result.error());
  print_messages(*result, scope.json);
  if (scope.json) std::puts(record_to_json(*result, 2).c_str());
  if (scope.json) return 0;
  for (const VolumeRef& snapshot : result->volumes) {
    std::puts(
        for_terminal(snapshot.snapshot_id.empty() ? snapshot.name : snapshot.snapshot_id).c_str());
  }
  return 0;
}

int cmd_copy_volume(const VolumeScope& scope, const CopyVolumeArguments& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const CopyVolumeOptions how{.to = options.to,
                              .force = options.force,
                              .agent = scope.agent,
                              .idempotency_key = scope.change.idempotency_key};
  const auto result = (*client)->volume_api().copy(options.volume, options.name, how).get();
  if (!result) return fail(result.error());
  print_messages(*result, scope.json);
  if (scope.json) std::puts(record_to_json(*result, 2).c_str());
  if (scope.json) return 0;
  std::printf("copied volume %s to %s on %s\n", options.volume.c_str(), options.name.c_str(),
              result->volumes.front().hostname.c_str());
  return 0;
}

int cmd_grow(const VolumeScope& scope, const CopyVolumeArguments& options) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto deployment =
      (*client)
          ->volume_api()
          .grow(options.volume, options.size, {.agent = scope.agent}, scope.change)
          .get();
  if (!deployment) return fail(deployment.error());
  complain("all instances of " + deployment->service +
           " get this size; write it into the job file, too");
  if (scope.json) std::puts(record_to_json(*deployment, 2).c_str());
  return options.wait ? wait_for(**client, *deployment, options.wait.limit) : 0;
}

}  // namespace

void add_volume_copies(CliCommand volumes, const std::shared_ptr<VolumeScope>& scope) {
  const auto options = std::make_shared<CopyVolumeArguments>();
  const auto add = [&](const char* name, const char* help, auto run, const char* volume) {
    const CliCommand command =
        volumes.add(name, help, [scope, options, run] { return run(*scope, *options); });
    command.option("volume", options->volume, volume).not_empty().required();
    command.option("--agent", scope->agent, "The agent that has it, if several have such a volume");
    command.json(scope->json);
    add_client(command, scope->client);
    return command;
  };
  const CliCommand snapshot =
      add("snapshot", "Take a snapshot of a volume on its machine", cmd_snapshot,
          "A volume, or all of a service (db) or an instance (db.0)");
  snapshot.option("name", options->name, "Is added to the volume's name; default: snapshot-TIME")
      .not_empty();
  add_change_options(snapshot, scope->change, false);
  snapshot.footer(
      "Examples:\n"
      "  cluster volumes snapshot db before-upgrade\n"
      "  cluster volumes copy --force db.0.data.before-upgrade db.0.data    # goes back to it\n\n"
      "Tasks run while their files are copied. Then all are paused while the files that have\n"
      "changed are read again, or cloned on XFS and Btrfs. The snapshot is what a crash at that\n"
      "moment would have left. Prints the names of the snapshots.");

  const CliCommand copy = add("copy", "Copy a volume to another name or agent", cmd_copy_volume,
                              "Its name in `cluster volumes`");
  copy.option("copy", options->name, "The name of the copy").not_empty().required();
  copy.option("--to", options->to, "The agent that gets the copy; default: the same")
      .not_empty()
      .completes({Names::agents});
  copy.flag("--force", options->force,
            "Replace a volume with that name, and kill the tasks that use it");
  add_change_options(copy, scope->change, false);
  copy.footer(
      "Examples:\n"
      "  cluster volumes copy db.0.data test-data --to web-9\n\n"
      "Tasks that use the volume are paused, as for a snapshot. What a copy "
      "replaces\n"
      "stays as a volume of its own, until `cluster volumes remove` deletes it.");

  const CliCommand grow =
      add("grow", "Expand a volume of a service", cmd_grow, "Its name in `cluster volumes`");
  grow.size("size", options->size, "The new size, such as 20GiB").required();
  add_change_options(grow, scope->change);
  grow.wait(options->wait, "Wait until all instances run with it");
  grow.footer(
      "Examples:\n"
      "  cluster volumes grow --wait db.0.data 20GiB\n\n"
      "Deploys a version of the service in which this volume of each instance has the new size.");
}

}  // namespace cluster::app
