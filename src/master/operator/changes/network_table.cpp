#include "master/operator/changes/network_table.hpp"

#include <algorithm>
#include <utility>

#include "api/model/host_ports.hpp"
#include "api/model/job_network.hpp"
#include "base/bytes/row_hash.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"
#include "master/authority/documents.hpp"
#include "master/operator/changes/host_port_rows.hpp"
#include "master/state/projects.hpp"
#include "master/state/task_network.hpp"

namespace cluster::operators {
namespace {

IndexTerms networked_machine_terms(const AgentRecord& agent) {
  const bool is_ipv6 = agent.endpoint.host.find(':') != std::string::npos;
  if (agent.network.subnet == 0 || is_local_network(agent.network) || is_loopback(agent.endpoint) ||
      is_ipv6)
    return {};
  return {agent.endpoint.host};
}
constexpr TableIndex<AgentRecord> networked_machines{"machines of the task network",
                                                     networked_machine_terms};

}  // namespace

wire::NetworkTask network_task_of(const ClusterState& state, const JobRecord& job,
                                  std::uint32_t stage) {
  const TaskSettings& settings = job.spec.stages[stage].settings;
  wire::NetworkTask row{.project = settings.project,
                        .name = group_of(job),
                        .segments = settings.network.segments,
                        .allow_from = settings.allow_from,
                        .is_internal = settings.network.internal};
  if (auto changed = changed_network(state, job)) {
    row.segments = std::move(changed->segments);
    row.is_internal = changed->internal;
  }
  // The name of a job in the default project is free text, and may look qualified.
  if (project_of_name(row.name) != row.project) row.name = job.spec.id.value();
  if (row.project.empty() && settings.role != "*") row.role = settings.role;
  row.has_private_ports =
      job.has_safe_defaults && !is_app_with_host_ports(job.spec.stages[stage].command, settings);
  for (const PortMapping& port : settings.network.ports) {
    if (!row.has_private_ports || port.host_port == 0) continue;
    row.host_ports.push_back({.port = port.host_port,
                              .target = port.port != 0 ? port.port : port.host_port,
                              .protocol = port.protocol});
  }
  if (row.allow_from.empty()) return row;
  for (const PublishedPort& port : settings.network.publish) {
    (port.protocol == "udp" ? row.published_udp : row.published_tcp).push_back(port.target);
  }
  return row;
}

bool is_network_probed(const ClusterState& state) {
  return state.documents().contains(pki::authority_document) &&
         state.agents().terms(networked_machines).size() > 1;
}

bool NetworkTable::mark(const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  if (event.kind == Kind::task_launched || event.kind == Kind::task_ended) {
    // An ended task may be in the history already.
    const TaskRecord* task = state_.find(event.task);
    // A framework's task without an address may add ports to its executor.
    const bool has_address = task != nullptr && task->details->address != 0;
    if (!has_address && (!is_used_ || (task != nullptr && task->job))) return false;
    is_all_marked_ = is_all_marked_ || !is_used_;
  } else if (const JobId id = job_of_network_document(event.document)) {
    const JobRecord* job = state_.find(id);
    if (job == nullptr) return false;
    for (const JobTask& one : job->tasks.front()) {
      if (const TaskRecord* task = state_.find(TaskKey{jobs_framework(), one.task}))
        mark(task->agent);
    }
  } else if (event.kind == Kind::document_changed) {
    const auto project = is_used_ ? project_of_document(event.document) : std::nullopt;
    if (project) projects_.insert(project->empty() ? std::string(default_project) : *project);
    return project.has_value();
  } else if (event.kind != Kind::agent_registered && event.kind != Kind::agent_lost &&
             event.kind != Kind::agent_changed) {
    return false;
  }
  if (!is_used_ && is_network_probed(state_)) is_all_marked_ = true;
  mark(event.agent);
  return is_marked();
}

void NetworkTable::mark(const AgentId& agent) {
  if (is_used_ && agent) agents_.insert(agent);
}

void NetworkTable::mark_all() {
  is_used_ = is_used_ || is_network_probed(state_);
  for (const auto& [id, agent] : state_.agents()) {
    if (is_used_) break;
    is_used_ = agent.network.subnet != 0 && !registry::addressed_tasks(state_, id).empty();
  }
  if (!is_used_) return;
  for (const auto& [id, agent] : state_.agents()) agents_.insert(id);
  for (const ProjectRecord& one : registry::all_projects(state_.tables()))
    projects_.insert(one.name);
}

bool NetworkTable::refresh(const InstanceSources& sources, std::uint64_t revision) {
  if (std::exchange(is_all_marked_, false)) mark_all();
  bool has_changed = false;
  for (const AgentId& id : std::exchange(agents_, {})) {
    has_changed |= set(network_row_of(id, sources, true), revision);
  }
  for (const std::string& name : std::exchange(projects_, {})) {
    wire::NetworkRow row{.project = name};
    if (auto project = registry::find_project(state_.tables(), name)) {
      row.allow_from = std::move(project->allow_from);
    }
    has_changed |= set(std::move(row), revision);
  }
  return has_changed;
}

wire::NetworkRow network_row_of(const AgentId& id, const InstanceSources& sources,
                                bool with_tasks) {
  const ClusterState& state = sources.state;
  wire::NetworkRow row{.agent = id.value()};
  const AgentRecord* agent = state.find(id);
  if (agent == nullptr || agent->network.subnet == 0) return row;
  row.machine = sources.address_of(*agent);
  row.network = agent->network;
  row.is_unreachable = agent->state != AgentRecord::State::registered;
  if (!with_tasks && !row.is_unreachable) return row;
  row.tasks = tasks_with_host_ports(state, *agent);
  for (const TaskRecord* task : registry::addressed_tasks(state, id)) {
    const JobRecord* job = task->job ? state.find(task->job->job) : nullptr;
    if (job == nullptr || task->job->stage >= job->spec.stages.size()) continue;
    if (has_host_ports(job->spec.stages[task->job->stage], *agent)) continue;
    row.tasks.push_back(network_task_of(state, *job, task->job->stage));
    row.tasks.back().address = task->details->address;
  }
  std::ranges::sort(row.tasks, {}, &wire::NetworkTask::address);
  return row;
}

bool NetworkTable::set(wire::NetworkRow row, std::uint64_t revision) {
  const std::string key = wire::key_of_row(row);
  if (wire::is_removal(row) && !entries_.contains(key)) return false;
  Entry& entry = entries_[key];
  if (entry.row == row) return false;
  registry::subtract(digest_, entry.digest);
  entry = {.row = std::move(row), .revision = revision};
  if (wire::is_removal(entry.row)) return true;
  entry.digest = registry::RowHash(registry::RowKind::agent).add(wire::to_json(entry.row)).finish();
  registry::add(digest_, entry.digest);
  return true;
}

std::vector<wire::NetworkRow> NetworkTable::since(std::uint64_t revision) const {
  std::vector<wire::NetworkRow> rows;
  for (const auto& [key, entry] : entries_) {
    if (revision == 0 ? !wire::is_removal(entry.row) : entry.revision > revision) {
      rows.push_back(entry.row);
    }
  }
  return rows;
}

}  // namespace cluster::operators
