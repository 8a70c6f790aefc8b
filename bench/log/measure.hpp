// Statistics of a load: a histogram of latencies, processor time, and the record that a child
// process leaves for its parent.
#pragma once

#include <sys/types.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace bench {

using Clock = std::chrono::steady_clock;  // CLOCK_MONOTONIC, which is the same in all processes.

double micros(Clock::duration);
Clock::duration seconds(double);

// Latencies in whole microseconds. Values above the last bucket count in it.
class Histogram {
 public:
  void add(Clock::duration);
  double quantile(double q) const;  // 0 if there are no values.
  std::uint64_t count() const { return count_; }

 private:
  std::vector<std::uint32_t> buckets_ = std::vector<std::uint32_t>(200'000);
  std::uint64_t count_ = 0;
};

// Returns the processor time of a process with all its threads, in microseconds.
double processor_micros(pid_t process);

struct LoadResult {
  bool is_done = false;
  std::uint64_t count = 0;
  std::uint64_t failed = 0;
  double seconds = 0;
  double p50_us = 0;
  double p99_us = 0;
  double leader_cpu_us = 0;  // The time of the leader's whole process during the load.
  double all_cpu_us = 0;     // The same with the followers.
};

constexpr std::size_t loads_max = 16;
struct RunResults {  // Lies in memory that parent and child share.
  std::array<LoadResult, loads_max> loads;
};

// Returns the run with the median `ops_per_s` of several runs of the same load.
double ops_per_s(const LoadResult&);
LoadResult median(std::vector<LoadResult>);
double median(std::vector<double>);

// Records the results of callers that repeat their calls until a time is over. The first moment of
// a load does not count.
class LoadBook {
 public:
  LoadBook(double seconds, pid_t leader, std::vector<pid_t> followers = {});

  bool is_over(Clock::time_point now) const { return now >= end_; }
  void done(Clock::time_point asked, Clock::time_point now);
  void failed() { failed_ += 1; }
  LoadResult result() const;

 private:
  double followers_micros() const;

  pid_t leader_;
  std::vector<pid_t> followers_;
  double followers_at_begin_ = 0;
  Clock::time_point begin_;
  Clock::time_point end_;
  Clock::time_point last_;
  double cpu_at_begin_ = -1;
  double cpu_at_last_ = 0;
  Histogram latencies_;
  std::uint64_t failed_ = 0;
};

}  // namespace bench
