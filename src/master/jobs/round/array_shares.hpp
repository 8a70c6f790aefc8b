// An array is admitted as one task, so its launches are kept within its team's share of tasks here.
// Waiting tasks do not count for that, because they may wait for this very array.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/reasons/statement.hpp"
#include "master/jobs/instances.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// It is valid for one round of placement.
class ArrayShares {
 public:
  // Says why no further task of this stage may be launched; empty: one may.
  reasons::Statement refusal(const ClusterState&, const JobInstances&, const StageSpec&);
  // Counts a launch for the stage of the last call of `refusal`.
  void on_launch() {
    if (last_ != nullptr) --*last_;
  }

 private:
  std::map<std::string, std::int64_t> left_;  // By team.
  std::int64_t* last_ = nullptr;
};

}  // namespace cluster::jobs
