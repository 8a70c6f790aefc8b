// Decides when best-effort tasks are throttled or evicted, so that the others get what they were
// promised. Pure.
//
// Other tasks get the processors first in any case, so an eviction for CPU only lets a starved task
// run elsewhere. Memory cannot be taken back, so tasks are evicted before it runs out.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/monitor/machine_load.hpp"
#include "api/model/task_key.hpp"
#include "cluster/usage.hpp"

namespace cluster::agentlib {

class Eviction {
 public:
  using Usages = std::vector<TaskUsage>;
  struct Victim {
    TaskKey key;
    std::string why;
    friend bool operator==(const Victim&, const Victim&) = default;
  };
  struct Verdict {
    std::vector<Victim> victims{};
    std::set<TaskKey> throttled{};
    std::uint64_t memory_ceiling = 0;  // In bytes, for all best-effort tasks; 0: none.
    bool is_under_pressure = false;    // Others need what the agent has, so nothing is offered.
  };

  explicit Eviction(Resources total) : total_(std::move(total)) {}

  // Call it every few seconds, and about once a second while there are best-effort tasks.
  Verdict judge(Time now, const MachineLoad&, const Usages& ordinary, Usages best_effort);

 private:
  // Best-effort tasks may grow by these bytes, which are negative if they use too much.
  struct Room {
    std::int64_t bytes = 0;
    std::int64_t with_margin = 0;
    std::string why{};
  };

  Room memory_room(const MachineLoad&, const Usages& ordinary, const Usages& staying) const;
  void judge_memory(Time now, const MachineLoad&, const Usages& ordinary, Usages& staying,
                    Verdict&);
  void judge_cpus(Time now, const MachineLoad&, const Usages& ordinary, Usages& staying, Verdict&);
  void measure_cpus(Time now, const MachineLoad&, const Usages& ordinary);
  void evict(Usages& staying, Usages::iterator victim, std::string why, Verdict&);

  Resources total_;
  std::map<TaskKey, std::int64_t> leaving_;  // These victims will free so many bytes.
  Time short_since_ = time_never;            // Since when memory is short.
  Time crowded_since_ = time_never;          // Since when ordinary tasks use all processors.
  Time sampled_at_ = time_never;
  std::map<TaskKey, Duration> cpu_times_;  // Ordinary tasks had these at `sampled_at_`.
};

}  // namespace cluster::agentlib
