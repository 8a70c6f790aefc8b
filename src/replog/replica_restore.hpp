// Restores a backup into an empty replica of a `Log` or a `LogHost`. A `DurableState` reads the
// backup itself, without a second file. The calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "replog/recovery/backup.hpp"
#include "replog/state/checkpoint.hpp"
#include "replog/storage/snapshot_files.hpp"
#include "replog/storage/store.hpp"
#include "runtime/host.hpp"

namespace cluster::replog {

// Fails with `invalid_argument` if the options have a `DurableState` that has applied entries.
Result<void> check_state_is_new(const LogOptions&, const std::string& log);

class ReplicaRestore {
 public:
  // Reads the whole backup, compares it with the options and the state, and changes nothing.
  static Result<ReplicaRestore> check(const std::string& path, const LogOptions&,
                                      const Endpoint& listen, LogId);

  const BackupHead& head() const { return head_; }

  // Stores the members last, so an interrupted call leaves no replica and can be repeated.
  // `check_store`, if set, is called with the size of each group of entries.
  Result<void> write(runtime::Host&, const std::shared_ptr<Store>&,
                     const std::shared_ptr<SnapshotFiles>&, const Ballot& promised,
                     const std::function<Result<void>(std::uint64_t)>& check_store = {}) const;

 private:
  Result<void> read_backup();
  Result<void> check_state();
  std::uint64_t fingerprint() const;
  Result<void> restore_state(StateOwner, SnapshotOffered, SnapshotReader&,
                             const std::shared_ptr<SnapshotFiles>&) const;

  std::string path_;
  LogOptions options_;
  Endpoint endpoint_;
  LogId log_;
  BackupHead head_;
  SnapshotHead snapshot_head_;
  bool is_repeated_ = false;  // The state holds this backup already.
};

}  // namespace cluster::replog
