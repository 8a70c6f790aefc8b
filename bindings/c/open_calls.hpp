// Lets the host cancel its calls by their tags.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

#include "bindings/c/handles.hpp"

namespace cluster::c {

// The calls of one handle that have no event yet.
class OpenCalls {
 public:
  explicit OpenCalls(std::shared_ptr<Queue> queue) : queue_(std::move(queue)) {}

  std::stop_token begin(std::uint64_t tag) {
    const std::lock_guard lock(mutex_);
    return calls_.emplace(tag, std::stop_source())->second.get_token();
  }

  void end(const std::stop_token& call, Pending event) {
    const std::lock_guard lock(mutex_);
    for (auto [at, last] = calls_.equal_range(event.event.tag); at != last; ++at) {
      if (at->second.get_token() != call) continue;
      calls_.erase(at);
      return queue_->push(std::move(event));
    }
  }

  void cancel(std::uint64_t tag) {
    std::unique_lock lock(mutex_);
    Calls found(calls_.lower_bound(tag), calls_.upper_bound(tag));
    lock.unlock();
    for (auto& call : found) call.second.request_stop();
  }

  // Ends the calls of a client at once, although their work may share its connections with other
  // handles.
  void close() {
    std::unique_lock lock(mutex_);
    Calls all = std::exchange(calls_, {});
    lock.unlock();
    const Error closed{Errc::closed, "it was closed before the call ended", Outcome::maybe};
    for (auto& [tag, stop] : all) {
      stop.request_stop();
      queue_->push(failure(tag, closed, CLUSTER_EVENT_JSON));
    }
  }

 private:
  using Calls = std::multimap<std::uint64_t, std::stop_source>;  // By tag.

  const std::shared_ptr<Queue> queue_;
  std::mutex mutex_;
  Calls calls_;
};

}  // namespace cluster::c
