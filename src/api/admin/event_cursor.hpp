// The position of a reader in the stream of changes, for `EventStream` and `MonitoringApi::events`.
// Pure.
#pragma once

#include <chrono>
#include <string>
#include <utility>

#include "api/wire/task_messages.hpp"
#include "cluster/events.hpp"

namespace cluster::admin {

class EventCursor {
 public:
  // The leader holds a request for this long if nothing changes.
  static constexpr Duration wait_max = std::chrono::seconds(30);

  explicit EventCursor(std::string cursor) : cursor_(std::move(cursor)) {}

  wire::GetChanges request(Duration wait) const { return {.cursor = cursor_, .wait = wait}; }
  // Moves past the response, and returns it as a batch.
  EventBatch advance(wire::ChangesAnswer);
  // True if the last batch changes the reader's rows, or completes them.
  bool has_news() const { return has_news_; }
  bool is_partial() const { return is_partial_; }

  // True if a later request may succeed: at present no master leads, or it has too much to do.
  static bool may_retry(Errc code) {
    return code == Errc::no_leader || code == Errc::overloaded || code == Errc::timed_out;
  }

 private:
  std::string cursor_;
  bool is_partial_ = false;
  bool has_news_ = false;
};

}  // namespace cluster::admin
