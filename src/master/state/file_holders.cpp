#include "master/state/file_holders.hpp"

#include <algorithm>

#include "api/model/evacuation.hpp"
#include "api/model/pool.hpp"

namespace cluster::registry {

AgentId holder_of(const JobRecord* job, const TaskRecord& task) {
  if (job == nullptr || !task.job || !is_terminal(task.status.state)) return {};
  const JobRef& ref = *task.job;
  if (ref.stage < job->tasks.size() && ref.index < job->tasks[ref.stage].size()) {
    const JobTask& instance = job->tasks[ref.stage][ref.index];
    if (instance.attempt == ref.attempt && instance.output->agent) return instance.output->agent;
  }
  const auto failure = std::ranges::find(job->failures, task.key.task, &FailedAttempt::task);
  return failure == job->failures.end() ? AgentId() : failure->agent;
}

std::set<AgentId> holders_of_outputs(const JobRecord& job) {
  std::set<AgentId> holders;
  for (std::size_t stage = 0; stage < job.tasks.size(); ++stage) {
    if (job.spec.stages[stage].settings.outputs.empty()) continue;
    job.tasks[stage].for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
      if (task.output->agent) holders.insert(task.output->agent);
    });
  }
  return holders;
}

bool is_pool_agent(const AgentRecord& agent) {
  return agent.attributes.contains(pool_machine_attribute);
}

bool takes_job_files(const AgentRecord& agent) {
  if (agent.state != AgentRecord::State::registered || is_evacuated(agent)) return false;
  return agent.service == AgentRecord::Service::active ||
         (agent.service == AgentRecord::Service::deactivated && !is_pool_agent(agent));
}

}  // namespace cluster::registry
