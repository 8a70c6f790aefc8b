#include "master/state/task_network.hpp"

#include <bitset>
#include <variant>
#include "api/model/host_ports.hpp"
#include "formats/state_rules.hpp"

namespace cluster::registry {
namespace {

// Returns the leading bits as digits. Two subnets overlap if one's term begins with the other's.
std::string subnet_term(const SubnetAddress& subnet) {
  return std::bitset<32>(subnet.address).to_string().substr(0, subnet.bits);
}

IndexTerms subnet_terms(const AgentRecord& agent) {
  if (agent.network.subnet == 0) return {};
  return {subnet_term(subnet_of(agent.network))};
}
constexpr TableIndex<AgentRecord> agents_by_subnet{"agents by subnet", subnet_terms};

std::optional<SubnetAddress> overlapping_subnet(const ClusterState& state,
                                                const SubnetAddress& subnet,
                                                const AgentId& ignored) {
  const auto& taken = state.agents().terms(agents_by_subnet);
  const auto has_other = [&](const std::set<AgentId>& ids) {
    return ids.size() > ids.count(ignored);
  };
  const std::string term = subnet_term(subnet);
  for (auto at = taken.lower_bound(term); at != taken.end() && at->first.starts_with(term); ++at) {
    if (has_other(at->second)) return subnet_of(state.agents().at(*at->second.begin()).network);
  }
  for (std::uint32_t bits = 0; bits < subnet.bits; ++bits) {
    const auto wider = taken.find(std::string_view(term).substr(0, bits));
    if (wider != taken.end() && has_other(wider->second))
      return SubnetAddress{subnet.address, bits};
  }
  return std::nullopt;
}

}  // namespace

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
  wanted.subnet = search_free_subnet(
      wanted, [&](const SubnetAddress& subnet) { return overlapping_subnet(state, subnet, id); });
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

const std::string& offered_hostname(const AgentRecord& agent) {
  const auto told = agent.attributes.find("hostname");
  return told == agent.attributes.end() || told->second.empty() ? agent.hostname : told->second;
}

bool has_random_ports(const AgentRecord& agent) {
  const auto ports = agent.total.values().find("ports");
  const Ranges* ranges =
      ports == agent.total.values().end() ? nullptr : std::get_if<Ranges>(&ports->second);
  return ranges == nullptr || ranges->empty() || ranges->back().end <= random_port_min;
}

}  // namespace cluster::registry
