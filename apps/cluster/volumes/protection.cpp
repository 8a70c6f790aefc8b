// `cluster volumes protection`, `recover`, `restores`, `cancel-restore` and `remove-backups`: the
// backups that the cluster takes by itself.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>

#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"
#include "listing.hpp"
#include "restore_options.hpp"
#include "signals.hpp"
#include "text.hpp"
#include "volumes/subcommands.hpp"

namespace cluster::app {
namespace {

struct ProtectionArguments {
  std::string name;
  std::string at;
  RecoverVolumeOptions options;
};

void print_recovery_points(const VolumeProtection& volume) {
  if (volume.points.empty() && volume.leftovers.empty()) return;
  std::printf("\n%s (%s):\n", volume.name.c_str(), volume.id.c_str());
  for (const VolumeRecoveryPoint& point : volume.points) {
    std::string state(word_of(point.state));
    if (point.is_holder_away) state += "; " + point.hostname + " is not connected";
    if (point.is_holder_gone) state += "; its agent is gone";
    if (point.is_bypassed) state += "; the volume lacks its last writes";
    std::printf("  %s  %5s  %s%s  %s\n", utc_text(point.taken_at).c_str(),
                bytes_text(static_cast<double>(point.bytes)).c_str(), point.place.c_str(),
                point.is_available ? "" : " (unavailable)", state.c_str());
  }
  for (const VolumeBackupLeftover& one : volume.leftovers) {
    std::printf("  expired, not deleted  %5s  %s\n",
                bytes_text(static_cast<double>(one.bytes)).c_str(), one.place.c_str());
  }
}

int cmd_volume_protection(const Client& client, const VolumeScope& scope,
                          const ProtectionArguments& given) {
  const auto list = client.volume_api().protection({.name = given.name}).get();
  if (!list) return fail(list.error());
  print(list_of(list->volumes, wall_now()), scope.json);
  if (scope.json) return 0;
  for (const VolumeProtection& volume : list->volumes) {
    if (!given.name.empty()) print_recovery_points(volume);
  }
  if (std::ranges::any_of(list->agents, [](const auto& one) { return one.bytes > 0; })) {
    std::puts("");
    print(list_of(list->agents), false);
  }
  return 0;
}

int cmd_recover_volumes(const Client& client, const VolumeScope& scope,
                        const ProtectionArguments& given) {
  RecoverVolumeOptions options = given.options;
  options.agent = scope.agent;
  options.idempotency_key = scope.change.idempotency_key;
  const auto time = parse_utc_time(given.at);
  if (!time && !given.at.empty())
    return fail(Error{Errc::invalid_argument, "--at needs a time such as 2026-01-31T02:00:00Z"});
  options.at = time.value_or(WallTime());
  const auto result = client.volume_api().recover(given.name, options).get();
  if (!result) return fail(result.error());
  print_messages(*result, scope.json);
  if (scope.json) std::puts(record_to_json(*result, 2).c_str());
  return 0;
}

void report_interrupted_recovery(const VolumeScope& scope, const ProtectionArguments& given) {
  const std::string& name = given.options.new_name.empty() ? given.name : given.options.new_name;
  complain("interrupted, but a restore that has begun continues; `cluster volumes cancel-restore " +
           (name.empty() ? "--agent " + shell_word(scope.agent) : shell_word(name)) + "` ends it");
}

int cmd_volume_restores(const Client& client, const VolumeScope& scope,
                        const ProtectionArguments& given) {
  const auto list = client.volume_api().list_restores({.name = given.name}).get();
  if (!list) return fail(list.error());
  print(list_of(list->restores, wall_now()), scope.json);
  return 0;
}

int cmd_cancel_restore(const Client& client, const VolumeScope& scope,
                       const ProtectionArguments& given) {
  const auto list = client.volume_api().cancel_restore(given.name, {.agent = scope.agent}).get();
  if (!list) return fail(list.error());
  print(list_of(list->restores, wall_now()), scope.json);
  return 0;
}

int cmd_remove_backups(const Client& client, const VolumeScope& scope,
                       const ProtectionArguments& given) {
  const auto done =
      client.volume_api().remove_recovery_points(given.name, {.id = given.options.id}).get();
  if (!done) return fail(done.error());
  std::puts(scope.json ? "{}" : "the backups are being deleted");
  return 0;
}

}  // namespace

void add_volume_protection(CliCommand volumes, const std::shared_ptr<VolumeScope>& scope) {
  const auto given = std::make_shared<ProtectionArguments>();
  const auto add = [&](const char* name, const char* help, decltype(&cmd_remove_backups) run) {
    const CliCommand command = volumes.add(name, help, [scope, given, run] {
      std::optional<InterruptionNotice> notice;
      if (run == cmd_recover_volumes && !given->options.dry_run)
        notice.emplace([&] { report_interrupted_recovery(*scope, *given); });
      const auto client = CliClient::open(scope->client);
      return client ? run(**client, *scope, *given) : fail(client.error());
    });
    const CliOption volume =
        command.option("volume", given->name, "A volume, an instance or a service").not_empty();
    if (run == cmd_remove_backups) volume.required();
    return command;
  };
  const CliCommand list =
      add("protection", "List the scheduled backups of volumes", cmd_volume_protection);
  list.footer("Examples:\n  cluster volumes protection\n  cluster volumes protection db");
  const CliCommand recover =
      add("recover", "Restore a scheduled backup, also of a lost machine", cmd_recover_volumes);
  RecoverVolumeOptions& options = given->options;
  recover.option("--agent", scope->agent, "Only volumes of this agent, which may be lost");
  recover.option("--at", given->at, "Skip backups after this time").not_empty();
  recover.option("--as", options.new_name, "Restore it as a new volume, beside the live data")
      .not_empty();
  add_restore_options(recover, options);
  recover.flag("--allow-empty", options.allow_empty,
               "Let lost volumes of the same tasks start empty if they have no backup");
  recover.flag("--force", options.force, "Also replace volumes that are not lost");
  add_change_options(recover, scope->change, false);
  recover.footer(
      "Examples:\n"
      "  cluster volumes recover --agent web-7\n"
      "  cluster volumes recover db.0.data --as trial\n"
      "  cluster volumes recover db.0 --force --at 2026-01-31T02:00:00Z\n\n"
      "The data before stays on its machine, until `cluster volumes remove` deletes it.");
  const CliCommand restores =
      add("restores", "List running and recent restores of scheduled backups", cmd_volume_restores);
  restores.footer("Example:\n  cluster volumes restores db");
  const CliCommand cancel =
      add("cancel-restore", "End a restore before it replaces any data", cmd_cancel_restore);
  cancel.option("--agent", scope->agent, "Only restores of this agent's volumes").not_empty();
  cancel.footer(
      "Examples:\n  cluster volumes cancel-restore db\n  cluster volumes cancel-restore --agent "
      "web-7");
  const CliCommand remove =
      add("remove-backups", "Delete all scheduled backups of a volume", cmd_remove_backups);
  remove.footer("Example:\n  cluster volumes remove-backups old-database");
  for (const CliCommand& command : {recover, remove})
    command.option("--id", options.id, "Its id in `cluster volumes protection`").not_empty();
  for (const CliCommand& command : {list, recover, restores, cancel, remove}) {
    command.json(scope->json);
    add_client(command, scope->client);
  }
}

}  // namespace cluster::app
