// The usage of an agent's jobs during one step, and its stored form (docs/PROTOCOL.md).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "agentlib/history/job_owner.hpp"
#include "cluster/client/usage_history.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

// All but the peaks are integrals over time, so that tasks, jobs and steps can be added.
struct UsageSums {
  std::uint64_t task_ms = 0;
  std::uint64_t cpu_us = 0;
  std::uint64_t cpu_reserved_us = 0;
  std::uint64_t memory_kib_ms = 0;
  std::uint64_t memory_reserved_kib_ms = 0;
  std::uint64_t millicpus_peak = 0;
  std::uint64_t memory_peak_kib = 0;

  void add(const UsageSums&);
  UsagePoint average(WallTime at, std::uint64_t observed_ms) const;
  friend bool operator==(const UsageSums&, const UsageSums&) = default;
};

struct UsageFrame {
  WallTime at{};
  std::uint64_t observed_ms = 0;  // The samples cover this much time.
  std::map<JobOwner, UsageSums> jobs{};
  friend bool operator==(const UsageFrame&, const UsageFrame&) = default;
};

inline constexpr std::size_t usage_slot_size = 8192;

// Returns at most `usage_slot_size` bytes. If the jobs need more, those that ran for the shortest
// time are merged into the row without a job.
std::string encode_usage_slot(UsageFrame);
// Returns nothing for a slot that is empty, damaged or of another format.
std::optional<UsageFrame> decode_usage_slot(ByteView);

}  // namespace cluster::agentlib
