// Makes a new cluster from a backup. It has one member; others are added as usual.
#pragma once

#include "cluster/state_machine.hpp"
#include "replog/recovery/backup.hpp"
#include "replog/recovery/new_cluster.hpp"

namespace cluster::replog {

struct RestoredCluster {
  Identity identity;
  BackupHead from;
  std::uint64_t entries = 0;
  Position end;  // Where the new log continues.
};

// Makes the directory that `options` name. If the backup is damaged, the incomplete directory
// cannot be used, so check the backup with `check_backup` first. Other errors: see `NewCluster`.
Result<RestoredCluster> restore_backup(SnapshotReader& backup, const NewClusterOptions& options);

// Restores what follows the head, with a ballot beyond `promised`.
Result<RestoredCluster> restore_parts(BackupReader&, const BackupHead&, NewCluster&,
                                      const Ballot& promised, std::uint64_t seed);

}  // namespace cluster::replog
