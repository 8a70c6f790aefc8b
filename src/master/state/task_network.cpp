#include "master/state/task_network.hpp"

#include "api/model/format.hpp"

namespace cluster::registry {

std::vector<const TaskRecord*> addressed_tasks(const ClusterState& state, const AgentId& agent) {
  std::vector<const TaskRecord*> found;
  const TasksOfAgent* tasks = state.tasks_of(agent);
  if (tasks == nullptr) return found;
  for (const TaskKey& key : tasks->keys) {
    const TaskRecord* task = state.find(key);
    if (task != nullptr && task->details->address != 0 && !is_terminal(task->status.state)) {
      found.push_back(task);
    }
  }
  return found;
}

AgentNetwork granted_network(const ClusterState& state, const AgentId& id, AgentNetwork wanted) {
  if (state.format() < format_of_task_network || wanted.subnet == 0 ||
      !cluster::problem_of(wanted).empty()) {
    return {};
  }
  const AgentRecord* known = state.find(id);
  if (known != nullptr && known->network.subnet != 0) {
    if (subnet_of(known->network) == subnet_of(wanted)) return wanted;
    if (!addressed_tasks(state, id).empty()) {
      wanted.subnet = known->network.subnet;
      wanted.subnet_bits = known->network.subnet_bits;
      wanted.range_bits = known->network.range_bits;
      return wanted;
    }
  }
  std::vector<SubnetAddress> taken;
  for (const auto& [other, agent] : state.agents()) {
    if (agent.network.subnet != 0 && other != id) taken.push_back(subnet_of(agent.network));
  }
  wanted.subnet = first_free_subnet(wanted, taken);
  return wanted.subnet == 0 ? AgentNetwork() : wanted;
}

std::string problem_of_address(const ClusterState& state, const TaskRecord& task,
                               const AgentRecord& agent) {
  const std::uint32_t address = task.details->address;
  if (address == 0) return {};
  if (agent.network.subnet == 0 || !subnet_of(agent.network).is_for_task(address)) {
    return task_address_text(address) + " is not in the agent's subnet";
  }
  for (const TaskRecord* other : addressed_tasks(state, agent.id)) {
    if (other->details->address != address) continue;
    return "task " + other->key.task.value() + " has the address " + task_address_text(address);
  }
  return {};
}

}  // namespace cluster::registry
