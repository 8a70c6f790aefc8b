// `cluster volumes backups`: the masters' records of volume backups.
#include <cstdio>
#include <memory>

#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "text.hpp"
#include "volumes/subcommands.hpp"

namespace cluster::app {
namespace {

int cmd_volume_backups(const VolumeScope& scope, const std::string& name) {
  const auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto backups = (*client)->volume_api().list_backups({.name = name}).get();
  if (!backups) return fail(backups.error());
  print(list_of(*backups, wall_now()), scope.json);
  return 0;
}

int cmd_forget_backup(const VolumeScope& scope, const VolumeBackupInfo& backup) {
  const auto client = CliClient::open(scope.client);
  if (!client) return fail(client.error());
  const auto done = (*client)->volume_api().forget_backup(backup.name, backup.place).get();
  if (!done) return fail(done.error());
  std::puts(scope.json ? "{}" : "removed the record; the file was not touched");
  return 0;
}

}  // namespace

void add_volume_backup_list(CliCommand volumes, const std::shared_ptr<VolumeScope>& scope) {
  const auto backup = std::make_shared<VolumeBackupInfo>();
  const CliCommand list =
      volumes.add("backups", "List the latest backups of volumes",
                  [scope, backup] { return cmd_volume_backups(*scope, backup->name); });
  list.option("volume", backup->name, "A volume, an instance or a service; default: all")
      .not_empty();
  list.footer("Example:\n  cluster volumes backups db");
  const CliCommand forget =
      volumes.add("forget-backup", "Remove a backup from that list, and leave its file",
                  [scope, backup] { return cmd_forget_backup(*scope, *backup); });
  forget.option("volume", backup->name, "Its name in `cluster volumes backups`")
      .not_empty()
      .required();
  forget.option("place", backup->place, "Its location in that list").not_empty().required();
  forget.footer(
      "Example:\n  cluster volumes forget-backup db.0 /backups/db.0-20260131T020000Z.dump");
  for (const CliCommand& command : {list, forget}) {
    command.json(scope->json);
    add_client(command, scope->client);
  }
}

}  // namespace cluster::app
