// The decisions of the coordinating copy, as a pure core. It first records facts (ended leases,
// pieces that were given up, failures), then plans the waiting pieces and the moves.
//
// A piece has at most one owner. It is assigned to another copy only in two cases: its owner's
// member row is gone, because that row is deleted with the lease; or its owner was told to give it
// up, and a later report of that owner no longer lists it. Neither can be undone, so it is safe to
// decide from an old view.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cluster/types.hpp"
#include "registry/work/planner.hpp"
#include "registry/work/view.hpp"

namespace cluster::work {

class Coordinator {
 public:
  struct Change {
    std::string kind;
    Table table;
    Revision was;  // The table may replace only this revision of the old one.
    std::vector<std::uint32_t> versions{};  // Empty: they stay as they are.
  };

  // Returns the tables to write.
  std::vector<Change> decide(Time now, const View&);
  // When to call `decide` again even if nothing has changed.
  Time deadline() const { return deadline_; }

 private:
  // A piece that failed. `until` is when it may start again or, once it is ready, when its failures
  // are forgotten.
  struct Care {
    std::uint32_t times = 0;
    bool is_ready = false;
    Time until;
  };
  class Draft;

  std::map<std::pair<std::string, std::uint32_t>, Care> cares_;
  Time deadline_ = time_never;
};

}  // namespace cluster::work
