// Reports the failures of several checks at once.
#pragma once

#include <vector>

#include "cluster/result.hpp"

namespace cluster::calls {

// The error has a line for each problem, and the code and the reason of the first.
inline Result<void> join_problems(const std::vector<Error>& problems) {
  if (problems.empty()) return {};
  Error all = problems.front();
  for (std::size_t i = 1; i < problems.size(); ++i) all.context += "\n" + problems[i].context;
  return all;
}

}  // namespace cluster::calls
