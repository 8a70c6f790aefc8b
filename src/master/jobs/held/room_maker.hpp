// Makes room for important tasks by ending less important ones, and keeps it for them meanwhile.
// Nothing of this is stored: a new leader chooses again, and an agent that ends a task already is
// not disturbed by a second request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/rules/job_names.hpp"
#include "master/jobs/held/eviction_search.hpp"
#include "master/jobs/inventory.hpp"

namespace cluster::jobs {

struct Eviction {
  TaskId task;
  std::string why;  // "for 2 tasks of job web, which are more important"

  friend bool operator==(const Eviction&, const Eviction&) = default;
};

class RoomMaker {
 public:
  explicit RoomMaker(Inventory& inventory) : state_(inventory.state), inventory_(inventory) {}

  // Forgets rooms that are not needed any more, and repeats evictions that are not over.
  void review(Time now, const Market&, std::vector<Eviction>&);

  // True if it is time to look for tasks that could end for a stage of which so many instances
  // wait.
  bool is_due(Time now, const StageKey&, std::uint32_t waiting) const;
  Time paused_until(const StageKey&) const;  // A time in the past: it is not paused.
  // Ends tasks for these instances. `agents` are all agents that suit the stage, whatever is free
  // there.
  void make(Time now, const StageKey&, const JobSpec&, std::uint32_t waiting, StageAgents& agents,
            const Market&, std::vector<Eviction>&);

  // Call it for a stage whose role gets no more. True if that is because of a limit, so that less
  // important tasks of the role can end for it.
  bool may_replace_own(Time now, const StageKey&, const JobSpec&, const Allocator&);
  // A task of the stage was placed there. Returns true if others may use the rest from now on.
  bool use(const AgentId&, const StageKey&, Allocator&);

  // Says for people where room is being made for the stage; empty if nowhere.
  std::string what_for(const StageKey&) const;
  // Returns when the next `review` is due.
  Time deadline(Time now) const;
  std::uint64_t evictions() const { return evictions_; }

 private:
  struct Kept {
    StageKey stage;
    std::uint32_t instances = 0;      // Room is made for so many.
    std::vector<Eviction> evictions;  // They are not over.
    Time repeat_at{};
    Time until{};
    bool holds_limit = false;  // See `RoomPlan::limited_role`.
  };

  std::uint32_t kept_for(const StageKey&) const;
  std::vector<RoomPlan> find_plans(const StageKey&, const JobSpec&, std::uint32_t count,
                                   StageAgents&, const Market&);
  void release(const AgentId&, Allocator&);
  void pause(Time now, const StageKey&);

  const ClusterState& state_;
  Inventory& inventory_;
  std::map<AgentId, Kept> kept_;
  // After a search without a result, and for a stage that did not use the room that was made.
  struct Pause {
    Time until{};
    Duration length{};  // The next one is twice as long.
  };
  std::map<StageKey, Pause> pauses_;
  std::map<Time, std::set<StageKey>> pause_ends_;
  AgentId last_examined_;  // The next search begins after it.
  std::uint64_t evictions_ = 0;
};

}  // namespace cluster::jobs
