#include "master/parts/framework_network.hpp"

#include <bitset>
#include <set>

#include "api/model/agent_network.hpp"
#include "api/model/host_ports.hpp"
#include "api/model/job.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/task_needs.hpp"
#include "base/task/task_ports.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/tasks.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/task_network.hpp"

namespace cluster::master {
namespace {

IndexTerms agent_machine_terms(const AgentRecord& agent) { return {agent.endpoint.host}; }
constexpr TableIndex<AgentRecord> agents_by_endpoint_host{"agents by the host of their endpoint",
                                                          agent_machine_terms};

std::string why_on_bridge(const Parts& parts, const AgentRecord& agent,
                          const TaskSettings& settings) {
  if (!settings.allow_from.empty()) return "it has allow_from";
  const std::string unmet = unmet_need({feature_host_ports}, parts.agents.features(agent.id));
  if (!unmet.empty()) return "its agent cannot give it an address (" + unmet + ")";
  return agent.network.subnet == 0 ? "its agent has no subnet" : "";
}

struct TakenAddresses {
  std::set<std::uint32_t> addresses{};
  std::bitset<random_port_slots> slots{};
};

// The agents of one machine share its random ports.
TakenAddresses taken_on_machine(const Parts& parts, const AgentRecord& agent) {
  TakenAddresses taken;
  const auto take = [&](const TaskKey& task, std::uint32_t address) {
    taken.addresses.insert(address);
    if (task.framework != jobs_framework()) taken.slots.set(address % random_port_slots);
  };
  for (const AgentId& id :
       parts.state.agents().terms(agents_by_endpoint_host).at(agent.endpoint.host)) {
    for (const TaskRecord* task : registry::addressed_tasks(parts.state, id))
      take(task->key, task->details->address);
    for (const auto& [task, address] : parts.tasks.launching_addresses(id)) take(task, address);
  }
  return taken;
}

std::string limit_of_host_ports(const AgentRecord& agent, const Resources& resources) {
  const std::string& host = registry::offered_hostname(agent);
  if (host == "localhost" || host.starts_with("127.") || host.find(':') != std::string::npos) {
    return "The task is confined, so the host name " + host +
           " does not lead to it; give the agent a name or IPv4 address with --attribute hostname";
  }
  if (count_ports(resources) > host_ports_max) {
    return "The task is confined, so only its first " + std::to_string(host_ports_max) +
           " ports are reachable";
  }
  if (registry::has_random_ports(agent)) return {};
  return "The task is confined, and only the ports of its resources are reachable, because its "
         "agent offers ports above " +
         std::to_string(random_port_min - 1);
}

}  // namespace

// Addresses rotate downwards and those of jobs upwards. If both still choose the same one at the
// same moment, the state refuses the later launch.
bool FrameworkAddresses::assign(const Parts& parts, const AgentId& id, TaskSpec& task) {
  const AgentRecord* agent = parts.state.find(id);
  if (agent == nullptr || task.settings.network.mode != NetworkMode::bridge ||
      !task.settings.executor.empty() || !why_on_bridge(parts, *agent, task.settings).empty())
    return true;
  const TakenAddresses taken = taken_on_machine(parts, *agent);
  SubnetAddress next = subnet_of(agent->network);
  std::uint32_t& latest = latest_.try_emplace(next.first(), next.last()).first->second;
  for (std::uint32_t step = 1; step <= next.size(); ++step) {
    next.address = next.first() + (latest - step) % next.size();
    if (!next.is_for_task(next.address) || taken.addresses.contains(next.address) ||
        taken.slots.test(next.address % random_port_slots))
      continue;
    latest = next.address;
    task.settings.network.mode = NetworkMode::cluster;
    task.labels[task_address_label] = next.text();
    return true;
  }
  return false;
}

std::string network_warning_of(const Parts& parts, const TaskKey& key) {
  if (key.framework == jobs_framework() || !registry::is_shared_cluster(parts.state)) return {};
  const TaskRecord* task = parts.state.find(key);
  const AgentRecord* agent = task == nullptr ? nullptr : parts.state.find(task->agent);
  if (agent == nullptr) return {};
  auto spec = wire::decode_task_spec(task->own_spec().view());
  if (!spec) return {};
  const Resources resources = spec->resources;
  const TaskRecord* executor =
      parts.state.find(TaskKey{key.framework, TaskId(spec->settings.executor)});
  if (executor != nullptr) spec = wire::decode_task_spec(executor->own_spec().view());
  if (!spec || !spec->settings.confined) return {};
  const NetworkMode mode = spec->settings.network.mode;
  if (mode == NetworkMode::cluster) return limit_of_host_ports(*agent, resources);
  if (mode != NetworkMode::bridge) return {};
  const std::string why = why_on_bridge(parts, *agent, spec->settings);
  return "The task is confined to a bridge" + (why.empty() ? "" : ", because " + why) +
         ". It must listen on 0.0.0.0, and only the TCP ports of its " +
         (executor != nullptr ? "executor's " : "") + "resources are reachable";
}

}  // namespace cluster::master
