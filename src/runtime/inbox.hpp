// Collects calls from any thread, so that the node thread takes many with one wake-up.
#pragma once

#include <cstddef>
#include <mutex>
#include <utility>
#include <vector>

namespace cluster::runtime {

template <class Call>
class Inbox {
 public:
  // Returns true if it was empty; the caller must then arrange for `take`.
  bool push(Call&& call) {
    std::lock_guard lock(mutex_);
    if (calls_.empty()) calls_.reserve(taken_last_);  // Batches tend to be of similar size.
    calls_.push_back(std::move(call));
    return calls_.size() == 1;
  }

  std::vector<Call> take() {
    std::lock_guard lock(mutex_);
    taken_last_ = calls_.size();
    return std::exchange(calls_, {});
  }

 private:
  std::mutex mutex_;
  std::vector<Call> calls_;
  std::size_t taken_last_ = 0;
};

}  // namespace cluster::runtime
