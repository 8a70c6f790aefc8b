#include "master/state/file_holders.hpp"

#include <algorithm>

#include "api/model/evacuation.hpp"
#include "api/model/pool.hpp"

namespace cluster::registry {

std::vector<AgentId> holders_of(const JobRecord* job, const TaskRecord& task) {
  const auto all_of = [](const auto& files) {
    std::vector<AgentId> all = files.earlier;
    all.insert(all.begin(), files.agent);
    return all;
  };
  if (job == nullptr || !task.job || !is_terminal(task.status.state)) return {};
  const JobRef& ref = *task.job;
  if (ref.stage < job->tasks.size() && ref.index < job->tasks[ref.stage].size()) {
    const JobTask& instance = job->tasks[ref.stage][ref.index];
    if (instance.attempt == ref.attempt && instance.output->agent) return all_of(*instance.output);
  }
  const auto failure = std::ranges::find(job->failures, task.key.task, &FailedAttempt::task);
  return failure == job->failures.end() ? std::vector<AgentId>() : all_of(*failure);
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

bool may_hold_files(const AgentRecord* agent) {
  return agent != nullptr && agent->state != AgentRecord::State::gone;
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
