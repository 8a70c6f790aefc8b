// Keeps one project's ended tasks from pushing those of all others out of the history. `apply` uses
// it, so its rules may change only together with the format of the state.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "master/state/tables.hpp"

namespace cluster {

// The counts are derived at the first use. Assign an empty object after erasing other rows.
class HistoryShares {
 public:
  // Call it after each new row of a full history. The rows from `first` on compete for the room,
  // and it puts the one that must leave at `first`. The rows of one project keep their order.
  void choose_leaving(TaskHistory&, std::size_t first);

 private:
  std::map<std::string, std::size_t, std::less<>> rows_;  // By project.
  std::set<std::string> large_;                           // These have over a tenth of the rows.
};

}  // namespace cluster
