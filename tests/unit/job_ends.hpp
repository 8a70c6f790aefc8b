// Lets the jobs of a state end without a job scheduler and agents. `apply` is a function that
// applies a command.
#pragma once

#include <string>

#include "master/state/cluster_state.hpp"

namespace cluster::test {

void add_machine(const auto& apply) {
  apply(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
  apply(RegisterAgent{{.id = AgentId("agent"), .total = Resources::parse("cpus:10000").value()}});
}

// Runs the only task of a job once.
void run_job(const ClusterState& state, const JobId& id, TaskState how, WallTime at,
             const auto& apply) {
  const JobRecord& job = *state.find(id);
  const JobRef ref{.job = id, .attempt = job.tasks.front()[0].attempt + 1};
  const TaskKey key{jobs_framework(), TaskId(id.value() + "." + std::to_string(ref.attempt))};
  apply(LaunchTask{{.key = key,
                    .agent = AgentId("agent"),
                    .resources = job.spec.stages.front().resources,
                    .job = ref,
                    .launched_at = at}});
  apply(EndTask{.key = key, .status = {.state = how, .sequence = 9, .at = at}});
  apply(AcknowledgeTask{key});
}

}  // namespace cluster::test
