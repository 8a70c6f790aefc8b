// The data of one simulated node that survives its crashes: replicas and snapshots, by directory.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "replog/storage/disks.hpp"
#include "sim/disk.hpp"
#include "sim/snapshot_machine.hpp"

namespace cluster::sim {

class NodeDisks final : public replog::Disks {
 public:
  Result<std::unique_ptr<replog::Store>> open_store(const std::string& directory,
                                                    const replog::Identity& expected) override;
  Result<std::unique_ptr<replog::SnapshotFiles>> open_snapshots(
      const std::string& directory) override;

  // Marks everything that the last process had open as unused.
  void release();
  void wipe();
  // Takes over the data of `backup` as that of a new cluster with higher terms, as a restore does.
  void restore(const NodeDisks& backup, ClusterUid cluster);
  // Snapshots that are written from now on fail after this many bytes. Returns how many have failed
  // since the last call.
  std::uint64_t limit_snapshots(std::size_t room);
  SnapshotDisk& snapshots_in(const std::string& directory) { return snapshots_[directory]; }

  std::uint64_t store_bytes_max = 0;  // Limits the stores that are opened from now on; 0: none.
  bool fails = false;                 // Every sync fails.
  bool has_failed = false;            // A sync has failed since the process started.

 private:
  class Store;
  struct Directory {
    replog::Identity identity;
    Disk disk;
    std::weak_ptr<const char> in_use;
  };

  std::map<std::string, Directory> directories_;
  std::map<std::string, SnapshotDisk> snapshots_;
};

}  // namespace cluster::sim
