// Counts the logs that an agent has removed, by job, so that a search can say what it lacks. It
// does no IO.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "agentlib/history/job_owner.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

struct LogGap {
  std::uint64_t tasks = 0;
  WallTime until{};  // The latest of them ended then.
  friend bool operator==(const LogGap&, const LogGap&) = default;
};

class LogGaps {
 public:
  static constexpr std::size_t jobs_max = 2048;

  // Ignores what is malformed.
  static LogGaps decode(std::string_view);
  std::string encode() const;

  // Beyond `jobs_max`, the oldest jobs are merged into their families. If that is not enough, the
  // oldest are forgotten.
  void add(const JobOwner&, const LogGap&);
  const std::map<JobOwner, LogGap>& all() const { return gaps_; }

 private:
  void merge(const JobOwner&, const LogGap&);

  std::map<JobOwner, LogGap> gaps_;
};

}  // namespace cluster::agentlib
