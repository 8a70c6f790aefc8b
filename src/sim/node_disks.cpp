#include "sim/node_disks.hpp"

#include <utility>

#include "replog/recovery/new_cluster.hpp"
#include "replog/storage/directory.hpp"

namespace cluster::sim {

class NodeDisks::Store final : public replog::Store {
 public:
  Store(NodeDisks& disks, Directory& directory, std::shared_ptr<const char> lock)
      : disks_(disks), store_(directory.disk, directory.identity), lock_(std::move(lock)) {}

  const replog::Identity& identity() const override { return store_.identity(); }
  Result<void> commit(const std::vector<replog::Change>& changes) override {
    if (disks_.fails) {
      disks_.has_failed = true;
      return Error{Errc::storage, "the simulated disk failed"};
    }
    return store_.commit(changes);
  }
  Result<replog::StoredEntries> read(Position first, Position end,
                                     std::size_t bytes_max) const override {
    return store_.read(first, end, bytes_max);
  }
  Result<replog::RangeCheck> check(Position first, Position end,
                                   std::size_t bytes_max) const override {
    return store_.check(first, end, bytes_max);
  }
  Result<replog::Recovered> recover(std::size_t window_bytes) override {
    return store_.recover(window_bytes);
  }
  replog::StoreUsage usage() const override { return store_.usage(); }
  std::uint64_t space(Position first, Position end) const override {
    return store_.space(first, end);
  }

 private:
  NodeDisks& disks_;
  SimStore store_;
  std::shared_ptr<const char> lock_;
};

Result<std::unique_ptr<replog::Store>> NodeDisks::open_store(const std::string& path,
                                                             const replog::Identity& expected) {
  Directory& directory = directories_[path];
  if (!directory.in_use.expired()) {
    return Error{Errc::address_in_use, path + " is in use; a directory serves one member"};
  }
  replog::Identity& identity = directory.identity;
  if (identity.incarnation == 0) {
    if (!expected.cluster || !expected.member) {
      return replog::no_replica_error(path + " is no member's directory yet");
    }
    identity = expected;
  }
  bool is_other = (expected.cluster && expected.cluster != identity.cluster) ||
                  (expected.member && expected.member != identity.member);
  if (is_other) {
    return Error{Errc::wrong_cluster,
                 path + " is another member's directory, or another cluster's"};
  }
  auto fits = replog::check_content(path, identity.content, expected.content);
  if (!fits) return std::move(fits).error();
  auto lock = std::make_shared<const char>('\0');
  directory.in_use = lock;
  directory.disk.bytes_max = store_bytes_max;
  return std::unique_ptr<replog::Store>(std::make_unique<Store>(*this, directory, std::move(lock)));
}

Result<std::unique_ptr<replog::SnapshotFiles>> NodeDisks::open_snapshots(const std::string& path) {
  return std::unique_ptr<replog::SnapshotFiles>(
      std::make_unique<SimSnapshotFiles>(snapshots_[path]));
}

void NodeDisks::release() {
  has_failed = false;
  for (auto& [path, directory] : directories_) directory.in_use.reset();
}

// Clears the entries without removing them, because objects of a dead process may still refer to
// them.
void NodeDisks::wipe() {
  for (auto& [path, directory] : directories_) directory = Directory{};
  for (auto& [path, disk] : snapshots_) disk = SnapshotDisk{};
}

void NodeDisks::restore(const NodeDisks& backup, ClusterUid cluster) {
  wipe();
  for (const auto& [path, disk] : backup.snapshots_) snapshots_[path].stored = disk.stored;
  for (const auto& [path, saved] : backup.directories_) {
    Directory& directory = directories_[path];
    directory.identity = saved.identity;
    directory.identity.cluster = cluster;
    directory.disk = saved.disk;
    directory.disk.promised =
        replog::ballot_beyond(saved.disk.promised.round, saved.identity.member);
  }
}

std::uint64_t NodeDisks::limit_snapshots(std::size_t room) {
  std::uint64_t failures = 0;
  for (auto& [path, disk] : snapshots_) {
    disk.room = room;
    failures += std::exchange(disk.failures, 0);
  }
  return failures;
}

}  // namespace cluster::sim
