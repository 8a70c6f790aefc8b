// `cluster volumes`: lists the persistent volumes of all agents, and removes one. Its subcommands
// are in the other files of this folder.
#include <cstdio>

#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "show.hpp"
#include "tasks/task_options.hpp"
#include "text.hpp"
#include "volumes/subcommands.hpp"

namespace cluster::app {
namespace {

struct VolumesOptions : VolumeScope {
  std::string remove;  // The volume to remove; empty: lists them.
};

// Returns true if the list is incomplete.
bool report_missing_volumes(const VolumeList& list) {
  complain_of_agents(list.skipped);
  for (const std::string& warning : list.warnings) complain(warning);
  return !list.skipped.empty() || !list.warnings.empty();
}

int cmd_volumes(const VolumesOptions& scope) {
  auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  if (!scope.remove.empty()) {
    const auto removed =
        (*client)
            ->volume_api()
            .remove(scope.remove,
                    {.agent = scope.agent, .idempotency_key = scope.change.idempotency_key})
            .get();
    if (!removed) return fail(removed.error());
    if (scope.json) std::puts(record_to_json(*removed, 2).c_str());
    return 0;
  }
  const auto list = (*client)->volume_api().list({.agent = scope.agent}).get();
  if (!list) return fail(list.error());
  const int code = report_missing_volumes(*list) ? 1 : 0;
  print(list_of(list->volumes, wall_now()), scope.json);
  for (const VolumeInfo& volume : list->volumes) {
    if (scope.json || volume.problem.empty()) continue;
    complain("volume " + volume.name + " on " + volume.hostname + ": " + volume.problem);
  }
  if (scope.json) return code;
  std::fflush(stdout);
  for (const VolumeBackupSpace& one : list->backup_space) {
    complain("scheduled backups take " + bytes_text(static_cast<double>(one.bytes)) + " on " +
             one.hostname + "; `cluster volumes protection` lists them");
  }
  return code;
}

}  // namespace

void add_volumes(CliCommand program) {
  const auto options = std::make_shared<VolumesOptions>();
  const auto run = [options] { return cmd_volumes(*options); };
  const auto describe = [options](CliCommand one) {
    one.option("--agent", options->agent, "Only this agent: its id or host name");
    one.json(options->json);
    add_client(one, options->client);
  };
  const CliCommand command =
      program.add_kind("volumes", "List, move, copy and back up persistent volumes", run, describe);
  add_partial_show(
      command, {.noun = "volume", .keys = {"name"}, .is_in_project = true, .has_namesakes = true},
      [](const Client& client, const std::string&) -> Result<ShownList> {
        const auto list = client.volume_api().list().get();
        if (!list) return list.error();
        return ShownList{.json = list_of(list->volumes, wall_now()).json(),
                         .is_complete = !report_missing_volumes(*list)};
      });
  const CliCommand remove = command.add("remove", "Delete a volume and everything in it", run);
  remove.option("volume", options->remove, "Its name in `cluster volumes`").not_empty().required();
  add_change_options(remove, options->change, false);
  describe(remove);
  remove.footer("Example:\n  cluster volumes remove old-database --agent web-7");
  command.footer(
      "Examples:\n"
      "  cluster volumes\n"
      "  cluster volumes remove old-database --agent web-7\n\n"
      "A volume stays on its machine until it is removed here. That is refused while a task uses "
      "it,\n"
      "and if an instance of a service returns to it: those are `needed`. Frameworks destroy "
      "those\n"
      "that are `reserved`.");
  add_volume_moves(command, options);
  add_volume_ownership(command, options);
  add_volume_copies(command, options);
  add_volume_backups(command, options);
  add_volume_backup_list(command, options);
  add_volume_protection(command, options);
}

}  // namespace cluster::app
