// An agent's usage history: two rings of slots in one file of fixed size. The time of a step
// determines its slot, so there is no index to recover, and damage loses only the slots that it
// hits.
//
// Any thread may call it. The calls block.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <string>

#include "agentlib/history/usage_frame.hpp"
#include "api/wire/agent_history_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

class UsageFile {
 public:
  explicit UsageFile(const std::string& agent_directory) : path_(agent_directory + "/usage") {}

  // Adds a sample to the step of each ring that contains its time.
  Result<void> add(const UsageFrame& sample);

  // Adds up the selected jobs for which `includes` returns true.
  using Filter = std::function<bool(const JobOwner&)>;
  wire::UsageHistoryRows query(const wire::GetUsageHistory&, const Filter& includes) const;

 private:
  struct Ring;
  std::optional<UsageFrame> read(int file, const Ring&, WallTime step) const;

  const std::string path_;
  mutable std::mutex slot_mutex_;  // A slot is never read while it is written.
};

}  // namespace cluster::agentlib
