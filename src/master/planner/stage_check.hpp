// Finds out which agents could run the next task of a stage, and why the others could not: now, or
// if something were different. The functions that place tasks decide it (src/master/jobs). Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "master/jobs/fit/stage_agents.hpp"
#include "master/jobs/held/ledger.hpp"
#include "master/live_view.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::planner {

using jobs::Obstacle;

struct Finding {
  const AgentRecord* agent = nullptr;
  Obstacle obstacle = Obstacle::none;  // `none`: the agent can run the task.
  std::string why{};                   // For people; empty for `size` and `room`.
  std::optional<std::size_t> rule{};   // Index of the stage's placement rule that forbids it.
  bool is_down = false;                // The agent's machine is down for maintenance.
};

// The differences from the present state.
struct Assumption {
  const JobSpec* job = nullptr;  // The job with another spec.
  AgentId repaired{};            // This agent is in service, and has no problem.
  AgentId added_like{};          // There is another agent like this one, which runs nothing.
};

class StageCheck {
 public:
  using MayName = jobs::PlacementRules::MayName;
  // The views must outlive this object. `may_name`: see `jobs::PlacementRules::why`.
  StageCheck(const ClusterView&, const master::LiveView&, const JobRecord& job, std::size_t stage,
             MayName may_name = {});

  std::vector<Finding> examine(const Assumption& = {});
  // True if some agent could run the task.
  bool would_run(const Assumption&);

  const StageSpec& stage() const { return job_.spec.stages[stage_]; }
  const JobSpec& job() const { return job_.spec; }
  // Returns what the stage may use of the free resources of an agent.
  Resources free_on(const AgentId& agent) const { return usable_by(stage(), free_.at(agent)); }
  const AgentResources& free_parts_on(const AgentId& agent) const { return free_.at(agent); }
  // Returns what a task of this class could get there, by reclaiming or by preempting lower
  // classes. It disregards guarantees and `healthy_min`.
  Resources room_with_class(const AgentId&, TaskClass) const;

 private:
  struct Running {  // Tasks of one stage on one agent.
    const JobRecord* job = nullptr;
    std::size_t stage = 0;
    const AgentRecord* agent = nullptr;
    std::int32_t tasks = 0;
  };

  void count_tasks();
  jobs::Executors executors() const;
  std::optional<std::string> problem_of(const AgentId&) const;

  const ClusterView& state_;
  const master::LiveView& live_;
  const JobRecord& job_;
  const std::size_t stage_;
  const MayName may_name_;
  jobs::Ledger ledger_;
  std::vector<const JobRecord*> jobs_;  // Those whose tasks or rules concern the stage.
  std::vector<Running> running_;
  std::unordered_map<AgentId, AgentResources> free_;
  std::unordered_map<AgentId, std::map<TaskClass, Resources>> preemptible_;
};

}  // namespace cluster::planner
