// `cluster replace-machine`: restores the volumes of a lost machine, and removes it.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <set>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "restore_options.hpp"
#include "signals.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ReplaceMachineCommand {
  ConnectOptions client;
  std::string machine;
  ReplaceMachineOptions replacement;
  bool json = false;
};

std::string lost_volume_text(const LostVolumeInfo& volume) {
  const std::string target = volume.target.empty() ? "" : " to " + volume.target;
  switch (volume.action) {
    case LostVolumeAction::give_up:
      return "give up volume " + volume.name + ", which has no backup that can be used";
    case LostVolumeAction::rebuild:
      return fmt::format("start volume {} empty{}; it must fetch the data of the other instances",
                         volume.name, volume.target.empty() ? "" : " on " + volume.target);
    case LostVolumeAction::copy:
      return fmt::format("copy volume {} from another instance{}{}", volume.name,
                         volume.holder.empty() ? "" : " on " + volume.holder, target);
    case LostVolumeAction::keep:
      return fmt::format("keep volume {}, which has begun anew on {}", volume.name,
                         volume.successor);
    case LostVolumeAction::restore: break;
  }
  return fmt::format("restore volume {} as of {} ({} ago) from {}{}; later writes are lost{}",
                     volume.name, utc_text(volume.backed_up_at),
                     age_text(wall_now() - volume.backed_up_at), volume.holder, target,
                     volume.successor.empty()
                         ? ""
                         : ", and its new data on " + volume.successor + " is set aside");
}

// Returns the time of the oldest backup that the plan has shown.
WallTime stated_loss(const MachineReplacement& plan) {
  WallTime oldest;
  for (const LostVolumeInfo& volume : plan.volumes) {
    if (volume.backed_up_at != WallTime() && (oldest == WallTime() || volume.backed_up_at < oldest))
      oldest = volume.backed_up_at;
  }
  return oldest;
}

std::string replacement_text(const MachineReplacement& plan, bool dry_run) {
  std::string text = "to replace " + plan.hostname + ":\n";
  if (!plan.volumes.empty()) {
    text += plan.is_fenced ? "  wait until it has stopped its tasks with volumes by itself\n"
                           : "  switch it off yourself: if it is only cut off, it still accepts "
                             "writes that will be lost\n";
  }
  for (const LostVolumeInfo& volume : plan.volumes) {
    text += "  " + lost_volume_text(volume) + "\n";
    if (!volume.problem.empty())
      text +=
          (dry_run ? "    refused: " : "    refused unless this changes: ") + volume.problem + "\n";
  }
  if (!plan.agent.empty()) text += fmt::format("  remove agent {}\n", plan.agent);
  if (plan.member) text += fmt::format("  remove master {}\n", plan.member.value());
  if (!plan.services.empty())
    text += fmt::format("  wait for {}\n", fmt::join(plan.services, ", "));
  return for_terminal(text);
}

int cmd_replace_machine(const ReplaceMachineCommand& options) {
  ReplaceMachineOptions how = options.replacement;
  const InterruptionNotice notice([&options] {
    if (options.replacement.dry_run) return;
    complain(
        "interrupted, but a restore that has begun continues unless the machine returns; repeat "
        "the command to finish, or find the restore with `cluster volumes restores` and end it "
        "with `cluster volumes cancel-restore VOLUME`");
  });
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  std::set<std::string> shown;
  const auto warn = [&](const MachineReplacement& replacement) {
    for (const std::string& warning : replacement.warnings) {
      if (shown.insert(warning).second) complain("warning: " + warning);
    }
  };
  if (!options.json) {
    ReplaceMachineOptions dry = how;
    dry.dry_run = true;
    const auto plan = (*client)->agent_api().replace_machine(options.machine, dry).get();
    if (!plan) return fail(plan.error());
    fmt::print("{}", replacement_text(*plan, how.dry_run));
    std::fflush(stdout);
    warn(*plan);
    if (how.dry_run) return 0;
    // These two options ask for older backups than the plan may know.
    if (!how.allow_older && how.replicas != ReplicaRestore::all)
      how.not_before = std::max(how.not_before, stated_loss(*plan));
  }
  const auto done = (*client)->agent_api().replace_machine(options.machine, how).get();
  if (!done) return fail(done.error());
  for (const LostVolumeInfo& volume : done->volumes) {
    if (!options.json && volume.action == LostVolumeAction::restore)
      fmt::print("{}\n", for_terminal("restored " + volume.name + " from its backup of " +
                                      utc_text(volume.backed_up_at)));
  }
  warn(*done);
  fmt::print("{}\n",
             options.json ? record_to_json(*done, 2) : for_terminal("replaced " + done->hostname));
  if (done->member && !options.json)
    complain("the cluster has one master less; `cluster doctor` says how to add one");
  return 0;
}

}  // namespace

void add_replace_machine(CliCommand program) {
  const auto options = std::make_shared<ReplaceMachineCommand>();
  const CliCommand command =
      program.add("replace-machine", "Restore a lost machine's volumes elsewhere, and remove it",
                  [options] { return cmd_replace_machine(*options); });
  command.option("machine", options->machine, "Its host name, or the id of its agent or master")
      .not_empty()
      .required();
  add_restore_options(command, options->replacement);
  command.flag("--allow-empty", options->replacement.allow_empty,
               "Give up volumes that have no backup; their services start empty");
  command.duration("--ready-timeout", options->replacement.ready_timeout,
                   "How long to wait for its services");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster replace-machine --dry-run web-7\n  cluster replace-machine web-7\n"
      "  cluster replace-machine --replicas rebuild db-2\n\n"
      "Writes after the last backup are lost. Repeat the command if it is interrupted.\n"
      "If the machine returns in time, the restore ends. Later, it ends its tasks and keeps its "
      "data.");
}

}  // namespace cluster::app
