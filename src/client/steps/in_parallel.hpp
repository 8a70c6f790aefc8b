// Runs blocking work on several threads, so that round trips to a distant cluster overlap.
#pragma once

#include <cstddef>
#include <functional>

#include "cluster/result.hpp"

namespace cluster::calls {

inline constexpr std::size_t parallel_threads_max = 16;

// Calls `work` with each index below `count`, and blocks until all calls have returned. After the
// first failure, which it returns, no further call begins.
Result<void> run_in_parallel(std::size_t count,
                             const std::function<Result<void>(std::size_t)>& work);

}  // namespace cluster::calls
