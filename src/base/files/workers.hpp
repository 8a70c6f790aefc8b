// Runs work that may block for long, each piece on a thread of its own. Use it from one thread.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <thread>
#include <utility>

#include "base/files/worker.hpp"

namespace cluster::agentlib {

// The destructor waits for all work.
class Workers {
 public:
  void start(std::function<void()> work) {
    all_.remove_if([](const Worker& one) { return one.is_done.load(); });
    Worker& worker = all_.emplace_back();
    worker.thread = start_worker([&is_done = worker.is_done, work = std::move(work)] {
      work();
      is_done = true;
    });
  }

 private:
  struct Worker {
    std::atomic<bool> is_done{false};
    std::jthread thread;
  };

  std::list<Worker> all_;
};

}  // namespace cluster::agentlib
