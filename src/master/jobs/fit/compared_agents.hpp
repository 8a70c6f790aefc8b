// The agents as a round compares them for the stages that it serves. Pure.
//
// Stages whose tasks are alike share a comparison, because a graph may have thousands of them, and
// thousands of jobs may begin at midnight.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "api/rules/job_names.hpp"
#include "master/jobs/fit/stage_agents.hpp"

namespace cluster::jobs {

class ComparedAgents {
 public:
  // Returns null if the agents have to be compared for this stage.
  StageAgents* find(const StageKey&) const;
  // Looks at stages that are alike. `job` is the one of the stage.
  StageAgents* find_alike(const StageKey&, const JobSpec& job);
  StageAgents& add(const StageKey&, StageAgents);

  void finish(const StageKey&);  // No further task of the stage is placed in this round.
  // The comparison holds for no further task, of this stage or another one.
  void forget(const StageKey&);

  // Counts tasks in all comparisons, see `StageAgents::add_tasks`.
  void add_tasks(const AgentRecord&, const JobSpec& of, std::size_t stage, std::int32_t count);

 private:
  std::map<StageKey, std::shared_ptr<StageAgents>> by_stage_;
  std::vector<std::shared_ptr<StageAgents>> all_;
};

}  // namespace cluster::jobs
