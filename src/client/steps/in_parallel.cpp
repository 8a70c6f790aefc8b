#include "client/steps/in_parallel.hpp"

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>
#include <vector>

#include "base/files/worker.hpp"

namespace cluster::calls {

Result<void> run_in_parallel(std::size_t count,
                             const std::function<Result<void>(std::size_t)>& work) {
  std::atomic<std::size_t> next{0};
  std::atomic<bool> has_failed{false};
  Result<void> outcome;
  const auto take_turns = [&] {
    for (std::size_t i = next++; i < count && !has_failed; i = next++) {
      if (auto done = work(i); !done && !has_failed.exchange(true)) outcome = std::move(done);
    }
  };
  std::vector<std::jthread> threads;
  for (std::size_t i = 1; i < std::min(count, parallel_threads_max); ++i)
    threads.push_back(agentlib::start_worker(take_turns));
  take_turns();
  threads.clear();
  return outcome;
}

}  // namespace cluster::calls
