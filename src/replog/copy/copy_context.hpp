// The parts of a replica that both ends of a copy use.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>

#include "replog/applier.hpp"
#include "replog/copy/transfer_directory.hpp"

namespace cluster::replog {

struct CopyContext {
  CoreRunner& runner;
  Applier& applier;
  std::shared_ptr<SnapshotShelf> shelf;
  std::shared_ptr<TransferDirectory> directory;  // Null unless the state has `StateFiles`.
  std::size_t chunk_bytes = 0;

  Time now() const { return runner.host().now(); }
  Duration timeouts(int count) const { return runner.options().election_timeout * count; }
  // Returns how long the other end may be silent: the longer, the more work would be lost.
  Duration silence_max(Duration invested) const {
    return std::min(timeouts(3) + invested / 2, timeouts(100));
  }
};

}  // namespace cluster::replog
