// The load that calls_bench and grpc_bench share: each caller calls again as soon as it has its
// response.
#pragma once

#include <unistd.h>

#include <condition_variable>
#include <cstddef>
#include <cstdio>
#include <mutex>

#include "bench/log/measure.hpp"

namespace bench {

inline constexpr std::size_t call_size = 128;  // The size of each body and of each response.
inline constexpr int busy_callers = 256;

// Any thread may call the methods.
class CallLoad {
 public:
  CallLoad(int callers, double seconds, pid_t callee)
      : callers_(callers), open_(callers), own_(seconds, ::getpid()), callee_(seconds, callee) {}

  int callers() const { return callers_; }

  // Records a call that began at `asked`, and sets that to now. Returns true if another is due.
  bool record(Clock::time_point& asked, bool is_answered) {
    const std::lock_guard lock(mutex_);
    const auto now = Clock::now();
    is_answered ? own_.done(asked, now) : own_.failed();
    callee_.done(asked, now);
    asked = now;
    if (!own_.is_over(now) || !callee_.is_over(now)) return true;
    if (--open_ == 0) ended_.notify_one();
    return false;
  }

  // Waits for all callers. The CPU time is that of both processes.
  void report(const char* system, const char* style) {
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [this] { return open_ == 0; });
    const LoadResult load = own_.result();
    const double cpu_s = (load.leader_cpu_us + callee_.result().leader_cpu_us) / 1e6;
    std::printf(
        "{\"bench\":\"%s\",\"style\":\"%s\",\"callers\":%d,\"ops_per_s\":%.0f,"
        "\"ops_per_cpu_s\":%.0f,\"p50_us\":%.0f,\"p99_us\":%.0f,\"failed\":%llu}\n",
        system, style, callers_, ops_per_s(load), static_cast<double>(load.count) / cpu_s,
        load.p50_us, load.p99_us, static_cast<unsigned long long>(load.failed));
  }

 private:
  const int callers_;
  std::mutex mutex_;
  std::condition_variable ended_;
  int open_;
  LoadBook own_;
  LoadBook callee_;
};

}  // namespace bench
