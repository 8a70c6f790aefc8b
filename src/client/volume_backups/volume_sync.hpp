// Carries the changes of volumes from the agents of one cluster to those of another
// (agentlib/volumes/sync/sync_stream.hpp). All calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "client/volume_backups/agents.hpp"

namespace cluster::backups {

struct SyncTotals {
  std::uint64_t read_bytes = 0;
  std::uint64_t changed_bytes = 0;
};

// Nobody else can write to the copies while this exists. It is useless after a failure.
class VolumeSync {
 public:
  // `is_tracked`: an instance returns to the volume. Fails with `already_exists` while another
  // client copies it. A copy that is complete already is left alone.
  Result<void> add(Agents& source, const Part& from, Agents& target, const Part& to,
                   std::uint64_t move, bool is_tracked);

  // The last pass completes the copies, and fails if a task uses a volume.
  using OnCarried = std::function<void(std::uint64_t bytes)>;
  Result<SyncTotals> pass(bool is_last, const OnCarried&);

 private:
  struct Pair {
    std::unique_ptr<Operation> sender;
    std::unique_ptr<Operation> receiver;
  };
  std::vector<Pair> pairs_;
};

}  // namespace cluster::backups
