// Passes the library's log lines to the host as events.
#pragma once

#include "bindings/c/handles.hpp"

namespace cluster::c {

class QueueSink final : public LogSink {
 public:
  QueueSink(std::shared_ptr<Queue> queue, std::uint64_t tag)
      : queue_(std::move(queue)), tag_(tag) {}

  void write(const LogLine&) override;

 private:
  const std::shared_ptr<Queue> queue_;
  const std::uint64_t tag_;
  std::atomic<std::uint64_t> dropped_ = 0;  // Since the last line that was queued.
};

}  // namespace cluster::c
