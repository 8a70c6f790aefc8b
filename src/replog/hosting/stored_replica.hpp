// Removes, restores and recovers a closed replica of a `LogHost`. Each of them takes effect with
// one commit and gives the replica a new incarnation. The calls block.
#pragma once

#include <memory>
#include <string>

#include "replog/journal/shared_store.hpp"
#include "replog/storage/snapshot_files.hpp"
#include "runtime/host.hpp"

namespace cluster::replog {

class StoredReplica {
 public:
  StoredReplica(runtime::Host&, SharedStore&, const std::string& host_directory, LogId);

  const std::string& directory() const { return directory_; }
  bool exists() const;

  Result<void> remove();
  // Deletes what a crash has left of a removal or a restore.
  Result<void> clean_up();
  // Must precede each opening: makes a removed replica an empty one.
  Result<void> revive(const LogOptions&);

  // These make this host the only member. `listen` is its endpoint, unless a better one is known.
  Result<void> restore(const std::string& path, const LogOptions&, const Endpoint& listen);
  Result<void> recover(LogOptions, const Endpoint& listen);

 private:
  LogState state() const { return store_.state_of(log_).value_or(LogState{}); }
  std::string name() const { return "log " + to_field(log_); }
  Result<void> begin_generation();
  Result<void> mark_present();
  Result<void> remove_files();
  Result<std::unique_ptr<SnapshotFiles>> open_snapshots();
  Result<void> check_space(std::uint64_t bytes) const;

  runtime::Host& host_;
  SharedStore& store_;
  LogId log_;
  std::string directory_;
};

}  // namespace cluster::replog
