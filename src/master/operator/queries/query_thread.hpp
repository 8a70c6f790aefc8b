// Runs work away from the node thread, so that a long list delays no heartbeat.
#pragma once

#include <memory>
#include <system_error>
#include <thread>
#include <utility>

#include "runtime/host.hpp"

namespace cluster::operators {

class QueryThread {
 public:
  explicit QueryThread(runtime::Host& host) : host_(host) {}
  QueryThread(const QueryThread&) = delete;
  QueryThread& operator=(const QueryThread&) = delete;
  ~QueryThread() { join(); }

  // Starts `work`. The work before it must have ended, except for its last call to the host.
  void run(Callback work) {
    // Simulations have one thread, and some programs want to own all threads.
    if (host_.disks() != nullptr || host_.lends_background()) {
      return host_.post_background(std::move(work));
    }
    join();
    const auto shared = std::make_shared<Callback>(std::move(work));
    try {
      thread_ = std::thread([shared] { (*shared)(); });
    } catch (const std::system_error&) {  // The system allows no more threads.
      (*shared)();
    }
  }

 private:
  void join() {
    if (thread_.joinable()) thread_.join();
  }

  runtime::Host& host_;
  std::thread thread_;
};

}  // namespace cluster::operators
