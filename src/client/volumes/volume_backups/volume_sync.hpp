// Carries the changes of volumes from the agents of one cluster to those of another
// (agentlib/volumes/sync/sync_stream.hpp). All calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/volumes/volume_backups/agents.hpp"

namespace cluster::backups {

struct SyncTotals {
  std::uint64_t read_bytes = 0;
  std::uint64_t changed_bytes = 0;
  std::vector<std::string> warnings{};  // These name what the copies lack.
};

struct SyncedVolume {
  Part from;
  Part to;
  bool is_tracked = false;  // An instance returns to it.
};

// Nobody else can write to the copies while this exists. It is useless after a failure.
class VolumeSync {
 public:
  VolumeSync() = default;
  VolumeSync(const VolumeSync&) = delete;
  ~VolumeSync();

  // Call it once. Fails with `already_exists` while another client copies one of the volumes. A
  // copy that is complete already is left alone.
  Result<void> open(Agents& source, Agents& target, const std::vector<SyncedVolume>&,
                    std::uint64_t move);

  // The last pass completes the copies, and fails if a task uses a volume. Several threads call
  // `OnCarried`.
  using OnCarried = std::function<void(std::uint64_t bytes)>;
  Result<SyncTotals> pass(bool is_last, const OnCarried&);

 private:
  struct Pair {
    std::string name;
    std::uint64_t disk_bytes = 0;
    std::unique_ptr<Operation> sender;
    std::unique_ptr<Operation> receiver;
    Bytes totals;  // The sender's message after the latest pass.
  };

  Result<void> exchange_lists();

  std::vector<Pair> pairs_;
};

}  // namespace cluster::backups
