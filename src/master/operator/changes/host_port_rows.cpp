#include "master/operator/changes/host_port_rows.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "api/model/host_ports.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/task_ports.hpp"
#include "master/operator/changes/network_table.hpp"
#include "master/state/job_lookup.hpp"
#include "master/state/task_network.hpp"

namespace cluster::operators {
namespace {

// A port that is not mapped to another one works for both protocols, as in the machine's network.
void list_host_ports(const Resources& resources, const NetworkSettings& network,
                     wire::NetworkTask& row) {
  const std::vector<std::uint64_t> ports = mapped_ports(resources, network, host_ports_max);
  for (std::size_t i = 0; i < ports.size(); ++i) {
    if (ports[i] > UINT16_MAX) continue;
    const auto port = static_cast<std::uint16_t>(ports[i]);
    if (i < network.ports.size() && network.ports[i].port != 0) {
      row.host_ports.push_back({port, network.ports[i].port, network.ports[i].protocol});
    } else {
      row.host_ports.push_back({.port = port, .target = port});
    }
  }
}

std::optional<wire::NetworkTask> host_port_row(const ClusterState& state, const AgentRecord& agent,
                                               const TaskRecord& task) {
  if (task.job) {
    const StageSpec* stage = registry::stage_of(state.tables(), task.job);
    if (stage == nullptr || !has_host_ports(*stage, agent)) return std::nullopt;
    wire::NetworkTask row = network_task_of(state, *state.find(task.job->job), task.job->stage);
    list_host_ports(*task.resources, stage->settings.network, row);
    return row;
  }
  const auto spec = wire::decode_task_spec(task.own_spec().view());
  const FrameworkRecord* framework = state.find(task.key.framework);
  if (!spec || framework == nullptr) return std::nullopt;
  wire::NetworkTask row{.project = spec->settings.project,
                        .name = "framework " + framework->id.value(),
                        .has_random_ports = registry::has_random_ports(agent)};
  row.admits_only_role = row.project.empty() && framework->role != "*";
  if (row.admits_only_role) row.role = framework->role;
  list_host_ports(spec->resources, spec->settings.network, row);
  return row;
}

// The tasks of an executor listen in its network.
void add_ports_of_executors(const ClusterState& state, const AgentId& agent,
                            std::map<TaskKey, wire::NetworkTask>& rows) {
  for (const TaskKey& key : state.tasks_of(agent)->keys) {
    const TaskRecord* task = state.find(key);
    if (task == nullptr || task->job || task->details->address != 0 ||
        is_terminal(task->status.state) || count_ports(*task->resources) == 0)
      continue;
    const auto spec = wire::decode_task_spec(task->own_spec().view());
    if (!spec) continue;
    const auto executor = rows.find({key.framework, TaskId(spec->settings.executor)});
    if (executor != rows.end()) list_host_ports(spec->resources, {}, executor->second);
  }
}

}  // namespace

bool has_host_ports(const StageSpec& stage, const AgentRecord& agent) {
  return is_app_with_host_ports(stage.command, stage.settings) && !is_local_network(agent.network);
}

std::vector<wire::NetworkTask> tasks_with_host_ports(const ClusterState& state,
                                                     const AgentRecord& agent) {
  std::map<TaskKey, wire::NetworkTask> rows;
  for (const TaskRecord* task : registry::addressed_tasks(state, agent.id)) {
    auto row = host_port_row(state, agent, *task);
    if (!row) continue;
    row->address = task->details->address;
    row->host = registry::offered_hostname(agent);
    rows.emplace(task->key, *std::move(row));
  }
  if (rows.empty()) return {};
  add_ports_of_executors(state, agent.id, rows);
  std::vector<wire::NetworkTask> tasks;
  tasks.reserve(rows.size());
  for (auto& [key, row] : rows) {
    std::ranges::stable_sort(row.host_ports, {}, &wire::HostPort::port);
    tasks.push_back(std::move(row));
  }
  std::ranges::sort(tasks, {}, &wire::NetworkTask::address);
  return tasks;
}

}  // namespace cluster::operators
