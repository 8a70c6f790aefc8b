// Determines the newest format of the state that all masters can read. Pure; each replica has one.
//
// Every master reports its newest format with each comparison of digests (digest_note.hpp). Reports
// of earlier comparisons do not count, because the member may have been restarted with another
// version since.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "api/model/format.hpp"
#include "registry/digests/digest_note.hpp"

namespace cluster::registry {

class FormatAgreement {
 public:
  // Starts a new comparison at `at`.
  void begin(Position at) {
    at_ = at;
    reads_.clear();
  }

  void on(const ReportDigest& report) {
    if (at_ && report.at == at_) reads_[report.member] = report.reads;
  }

  // Returns the newest format that all `keepers` read, or nothing until all of them have reported.
  std::optional<std::uint32_t> agreed(const std::vector<NodeId>& keepers) const {
    std::optional<std::uint32_t> least;
    for (NodeId keeper : keepers) {
      auto said = reads_.find(keeper);
      if (said == reads_.end()) return std::nullopt;
      least = std::min(least.value_or(said->second), said->second);
    }
    if (least) least = format_up_to(*least);
    return least;
  }

 private:
  Position at_;
  std::map<NodeId, std::uint32_t> reads_;
};

}  // namespace cluster::registry
