// Finds tasks that use more disk space than they asked for, by measuring their directories again
// and again on a thread of its own. Measuring takes at most a few percent of the time.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "api/model/task_key.hpp"

namespace cluster::agentlib {

struct DiskWatchPlace {
  std::vector<std::string> directories;
  std::uint64_t free_bytes = 0;  // Do not count: the task did not write them.
  std::uint64_t bytes_max = 0;
  std::string volume{};  // The persistent volume that it is. Empty: the task's own files.
};

class DiskWatch {
 public:
  // Called on the watch's thread, once for each task that exceeds its limit.
  using OnExceeded =
      std::function<void(const TaskKey&, const DiskWatchPlace& place, std::uint64_t bytes)>;

  explicit DiskWatch(OnExceeded on_exceeded) : on_exceeded_(std::move(on_exceeded)) {}

  // Each place has a limit of its own.
  void begin(const TaskKey& key, std::vector<DiskWatchPlace> places);
  void end(const TaskKey& key);

 private:
  using Clock = std::chrono::steady_clock;
  struct Watched {
    std::vector<DiskWatchPlace> places;
    Clock::time_point next{};
  };

  void work(const std::stop_token& stop);

  const OnExceeded on_exceeded_;
  std::mutex mutex_;  // Guards the tasks.
  std::condition_variable_any changed_;
  bool has_news_ = false;  // A task was added.
  std::map<TaskKey, Watched> tasks_;
  std::jthread thread_;  // Started with the first task. The last member: it uses the others.
};

}  // namespace cluster::agentlib
