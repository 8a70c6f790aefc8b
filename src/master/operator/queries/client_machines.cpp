#include "master/operator/queries/client_machines.hpp"

namespace cluster::operators {

std::vector<std::string> allowed_clients_of(const JobRecord& job) {
  std::vector<std::string> names = job.spec.stages.front().settings.allow_from;
  if (!names.empty()) names.push_back(group_of(job));
  return names;
}

ClientMachines::Found ClientMachines::of(const JobRecord& job) {
  Found all;
  for (const std::string& name : allowed_clients_of(job)) {
    const Found& some = with_tasks_of(name);
    all.addresses.insert(some.addresses.begin(), some.addresses.end());
    all.is_complete = all.is_complete && some.is_complete;
  }
  return all;
}

const ClientMachines::Found& ClientMachines::with_tasks_of(const std::string& name) {
  const auto [known, is_new] = found_.try_emplace(name);
  Found& found = known->second;
  if (!is_new) return found;
  const ClusterState& state = sources_.state;
  std::set<AgentId> agents;
  for (const JobRecord* job : jobs_of_group(state, name)) {
    for (const JobTasks& tasks : job->tasks) {
      tasks.for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
        if (task.state != JobTask::State::launched) return;
        const TaskRecord* record = state.find(TaskKey{jobs_framework(), task.task});
        if (record != nullptr) agents.insert(record->agent);
      });
    }
  }
  for (const AgentId& id : agents) {
    const AgentRecord* agent = state.find(id);
    if (agent == nullptr) continue;
    if (sources_.limits_clients && sources_.limits_clients(id)) {
      found.addresses.insert(sources_.address_of(*agent));
    } else if (agent->state == AgentRecord::State::registered && !sources_.has_reported(id)) {
      found.is_complete = false;
    }
  }
  return found;
}

}  // namespace cluster::operators
