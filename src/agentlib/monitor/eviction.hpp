// Decides when a task on revocable resources must end, so that the others get what they were
// promised. Pure.
//
// Ordinary tasks get the processors first in any case, because revocable ones have the smallest
// share. Memory cannot be taken back, so a task is ended before the machine runs out of it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/monitor/machine_load.hpp"
#include "api/model/task_key.hpp"
#include "cluster/usage.hpp"

namespace cluster::agentlib {

class Eviction {
 public:
  struct Victim {
    TaskKey key;
    std::string why;
    friend bool operator==(const Victim&, const Victim&) = default;
  };
  // Takes the usage of all tasks every few seconds, and about once a second while some are
  // revocable.
  std::optional<Victim> judge(Time now, const MachineLoad& load,
                              const std::vector<TaskUsage>& tasks);
  // True if others need what the machine has, so there is nothing to offer.
  bool is_under_pressure() const { return is_under_pressure_; }

 private:
  struct Sample {
    Time at{};
    Duration busy{};                    // The machine's processors were busy for this time.
    std::map<TaskKey, Duration> tasks;  // The processor time of revocable tasks.
  };

  bool is_crowded(Time now, const MachineLoad& load, const std::vector<const TaskUsage*>& tasks);

  std::optional<Sample> before_;
  Time crowded_since_ = time_never;  // Since when the others use all processors.
  Time next_at_{};                   // The last victim needs some time to end.
  bool is_under_pressure_ = false;
};

}  // namespace cluster::agentlib
