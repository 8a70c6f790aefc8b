// Passes log lines to the user's sink, which need not outlive the `Runtime` although threads may.
#pragma once

#include <mutex>
#include <shared_mutex>

#include "cluster/logger.hpp"

namespace cluster::net {

class LentSink final : public LogSink {
 public:
  explicit LentSink(LogSink* sink) : sink_(sink) {}

  void write(const LogLine& line) override {
    const std::shared_lock lock(mutex_);
    if (sink_ != nullptr) sink_->write(line);
  }
  void detach() {
    const std::lock_guard lock(mutex_);
    sink_ = nullptr;
  }

 private:
  std::shared_mutex mutex_;
  LogSink* sink_;
};

}  // namespace cluster::net
