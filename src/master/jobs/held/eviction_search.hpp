// Chooses which running tasks end to make room for a more important one
// (docs/operations/quotas-and-priorities.md). Pure.
//
// A task of a job may take the place of a less important one, and a role that has less than it is
// guaranteed may take back what batch and best-effort tasks of other roles use. Where a limit is in
// the way, only less important tasks of the limited role end. No role falls below its guarantee,
// and no service below its `healthy_min`. Whoever gives way can therefore never push the other out
// again, unless something else has changed.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/importance.hpp"
#include "cluster/allocator.hpp"
#include "master/jobs/fit/stage_agents.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// An agent where a task has room once others have ended.
struct RoomPlan {
  AgentId agent;
  std::vector<TaskId> victims;  // Empty: there is room already.
  Duration grace{};             // The longest time that a victim may take to end.
  bool is_guaranteed = false;   // Some have to end only for what the role is guaranteed.
  std::string limited_role{};   // They also make room below the limit of this role.
  Resources left{};             // This is free for the task when they have ended.
};

// True if tasks may be running that the stage can preempt by its importance.
bool can_outrank(const JobSpec&, std::size_t stage, const Allocator&);

// True if the guarantee of the stage's role covers another task, for which others may be preempted.
inline bool is_within_guarantee(const StageSpec& stage, const Allocator& allocator) {
  return !stage.settings.role.empty() &&
         allocator.is_guaranteed(role_of(stage), stage.resources, "*");
}

class EvictionSearch {
 public:
  // State and allocator must outlive this object, and not change.
  EvictionSearch(const ClusterState&, const Allocator&);

  // These tasks are ending already, for others.
  void exclude(const TaskId&);
  // Room is being made for so many tasks of a stage.
  void expect(const StageSpec&, std::uint32_t tasks);
  // True if the stage's role may get another task beside those that are expected, at least when
  // less important ones of the role end.
  bool may_have_more(const JobSpec&, std::size_t stage);

  // Returns the cheapest tasks that would have to end on the agent, and what they cost; none if
  // that would not help or is not allowed. `free` is what is free there now.
  struct Cost {
    Importance highest{TaskClass::standard, 0};  // That of the most important victim.
    std::size_t victims = 0;
    WallTime::duration age{};  // Minus their times of launch, which says who has done more work.
    friend auto operator<=>(const Cost&, const Cost&) = default;
  };
  struct Option {
    RoomPlan plan;
    Cost cost;
  };
  std::optional<Option> examine(const AgentId&, const Resources& free, const JobSpec&,
                                std::size_t stage);

 private:
  struct Victim {
    const TaskRecord* task = nullptr;
    const JobRecord* job = nullptr;
    Importance importance{};
    // So many tasks lose their work: all members of a gang, or none if that is ending already.
    std::size_t tasks = 1;
  };

  // How much the role would use beyond a limit.
  struct Excess {
    std::string role;
    std::string resource;
    Scalar amount;
  };
  using RoleResources = std::vector<std::pair<std::string, Resources>>;

  // Returns which limits keep the stage from having another task.
  std::vector<Excess> excess_of(const StageSpec&);
  static bool end_excess(const StageSpec&, const std::vector<Excess>&, const std::vector<Victim>&);
  std::vector<Victim> victims_on(const AgentId&, const std::string& for_role) const;
  // Returns the most that the stage gains from the best-effort tasks of the agent. None: all that
  // they hold.
  std::optional<Resources> best_effort_gain_max(const AgentId&, const StageSpec&) const;
  static Resources freed_by(const StageSpec&, const std::vector<Victim>&,
                            const std::optional<Resources>& gain_max);
  // Returns what the role gets with those who are expected and this task.
  Resources with_expected(const StageSpec&) const;
  bool is_owed(const Victim&, const StageSpec&, const Resources& asked) const;
  // True if the role can do without this task and those that are ending or chosen already.
  bool can_spare(const Victim&, const std::vector<Victim>& chosen, const std::string& to) const;
  bool keeps_healthy(const Victim&, const std::vector<Victim>& chosen);
  // Returns how many instances a service has beyond those that must stay.
  std::uint64_t spare_instances(const JobRecord&);

  const ClusterState& state_;
  const Allocator& allocator_;
  std::set<TaskId> excluded_;
  std::set<std::pair<JobId, std::uint32_t>> ending_stages_;
  std::map<std::string, Resources> ending_;    // By the outermost role.
  std::map<std::string, Resources> expected_;  // The same.
  RoleResources ending_tasks_;
  std::map<AgentId, Resources> ending_best_effort_;
  RoleResources expected_tasks_;
  std::optional<std::map<std::string, Resources>> uses_;  // By role.
  std::map<JobId, std::uint64_t> ending_of_jobs_;
  std::map<JobId, std::uint64_t> spare_;
};

}  // namespace cluster::jobs
