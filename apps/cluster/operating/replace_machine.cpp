// `cluster replace-machine`: restores the volumes of a lost machine, and removes it.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ReplaceMachineCommand {
  ConnectOptions client;
  std::string machine;
  ReplaceMachineOptions replacement;
  bool json = false;
};

std::string replacement_text(const MachineReplacement& plan) {
  std::string text = "to replace " + plan.hostname + ":\n";
  for (const LostVolumeInfo& volume : plan.volumes) {
    text += volume.backed_up_at == WallTime()
                ? fmt::format("  give up volume {}, which has no backup\n", volume.name)
                : fmt::format("  restore volume {} as of {} ({} ago); later writes are lost\n",
                              volume.name, utc_text(volume.backed_up_at),
                              age_text(wall_now() - volume.backed_up_at));
  }
  if (plan.member) text += fmt::format("  remove master {}\n", plan.member.value());
  if (!plan.agent.empty()) text += fmt::format("  remove agent {}\n", plan.agent);
  if (!plan.services.empty())
    text += fmt::format("  wait for {}\n", fmt::join(plan.services, ", "));
  return for_terminal(text);
}

int cmd_replace_machine(const ReplaceMachineCommand& options) {
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (!options.json) {
    const auto plan = (*client)->replace_machine(options.machine, {.dry_run = true}).get();
    if (!plan) return fail(plan.error());
    fmt::print("{}", replacement_text(*plan));
    std::fflush(stdout);
    if (options.replacement.dry_run) return 0;
  }
  const auto done = (*client)->replace_machine(options.machine, options.replacement).get();
  if (!done) return fail(done.error());
  for (const std::string& warning : done->warnings) complain("warning: " + warning);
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
  command.flag("--dry-run", options->replacement.dry_run,
               "Only show what would be restored, and how old that is");
  command.flag("--allow-empty", options->replacement.allow_empty,
               "Give up volumes that have no backup; their services start empty");
  command.duration("--ready-timeout", options->replacement.ready_timeout,
                   "How long to wait for its services");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster replace-machine --dry-run web-7\n  cluster replace-machine web-7\n\n"
      "Writes after the last backup are lost. Repeat the command if it is interrupted.\n"
      "If the machine returns, it ends its tasks and keeps its data.");
}

}  // namespace cluster::app
