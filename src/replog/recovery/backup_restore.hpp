// Makes a new cluster from a backup. It has one member; others are added as usual.
#pragma once

#include <cstdint>
#include <functional>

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

// Returns an id that the old log has not given out, also not for a good while after the backup.
NodeId unused_member_id(const BackupHead&);
// Fails with `invalid_argument` if the backup shows that this member was removed. Its certificate
// would be valid again.
Result<void> check_not_removed(const BackupHead&, NodeId member);

// Makes the directory that `options` name. All earlier members count as removed, except for one
// that `options` name. If the backup is damaged, the incomplete directory
// cannot be used, so check the backup with `check_backup` first. Other errors: see `NewCluster`.
// `now` orders the new terms after those of earlier restores.
Result<RestoredCluster> restore_backup(SnapshotReader& backup, const NewClusterOptions& options,
                                       WallTime now = {});

// Reads the snapshot that follows a backup's head. It returns fewer bytes only at the end.
class BackupSnapshotReader final : public SnapshotReader {
 public:
  BackupSnapshotReader(BackupReader& in, std::uint64_t size) : in_(in), left_(size) {}
  Result<Bytes> read(std::size_t bytes_max) override;

 private:
  BackupReader& in_;
  std::uint64_t left_;
  Bytes here_;
};

using RestoreSnapshot = std::function<Result<void>(const SnapshotOffered&, SnapshotReader&)>;

// How a restored log begins.
struct Succession {
  Ballot ballot;
  NodeId ids_end{};  // Newcomers get no lower id.
  std::uint64_t seed = 0;
  WallTime now{};
};

// Restores what follows the head. The snapshot becomes a file of
// the replica, unless a function takes it.
Result<RestoredCluster> restore_parts(BackupReader&, const BackupHead&, NewCluster&,
                                      const Succession&, const RestoreSnapshot& = {});

}  // namespace cluster::replog
