#include "master/operator/changes/discovery_table.hpp"

#include <algorithm>
#include <iterator>
#include <memory>

#include "api/model/job_network.hpp"
#include "api/rules/row_digests.hpp"
#include "api/wire/spec_codec.hpp"
#include "cluster/text.hpp"
#include "master/operator/changes/audiences.hpp"
#include "master/operator/changes/host_port_rows.hpp"
#include "master/state/job_lookup.hpp"
#include "master/state/projects.hpp"

namespace cluster::operators {
namespace {

bool closes_bridge_ports(const JobRecord* job, const StageSpec& stage, const AgentRecord& agent) {
  const NetworkSettings& network = stage.settings.network;
  return (network.mode == NetworkMode::bridge || network.mode == NetworkMode::cni) &&
         !network.ports.empty() && job != nullptr && job->has_safe_defaults &&
         !is_loopback(agent.endpoint);
}

}  // namespace

DiscoveryTable::DiscoveryTable(const ClusterState& state, InstanceTable& instances)
    : state_(state), instances_(instances) {
  instances_.observe(
      [this](const std::string& group, const SharedRows& rows, std::uint64_t digest) {
        if (rows->instances.empty()) return topics_.erase("group " + group);
        topics_.set("group " + group, {audience_of(rows->instances), group, rows, digest});
      });
}

void DiscoveryTable::mark(const ClusterEvent& event) {
  using Kind = ClusterEvent::Kind;
  if (!has_begun_) return;
  if (event.kind == Kind::job_submitted) {
    // It may replace a job with the same id whose addresses are still listed.
    const auto stage = stages_.lower_bound({event.job, 0});
    if (stage != stages_.end() && stage->first.first == event.job) marked_jobs_.insert(event.job);
  } else if (event.kind != Kind::document_changed) {
    if (event.kind != Kind::task_acknowledged) mark(event.agent);
  } else if (const JobId job = job_of_network_document(event.document)) {
    marked_jobs_.insert(job);
    if (const JobRecord* record = state_.find(job)) {
      for (const JobTask& one : record->tasks.front()) {
        if (const TaskRecord* task = state_.find(TaskKey{jobs_framework(), one.task}))
          mark(task->agent);
      }
    }
  } else if (const auto project = project_of_document(event.document)) {
    marked_projects_.insert(project->empty() ? std::string(default_project) : *project);
  }
}

void DiscoveryTable::mark(const AgentId& agent) {
  if (has_begun_ && agent) marked_agents_.insert(agent);
}

bool DiscoveryTable::is_marked() const {
  return instances_.is_marked() || !marked_agents_.empty() || !marked_jobs_.empty() ||
         !marked_projects_.empty();
}

// Addresses come after instances, so that no instance is listed without its address.
bool DiscoveryTable::work(const InstanceSources& sources, std::ptrdiff_t& budget) {
  if (phase_ == Phase::instances) {
    if (!instances_.work(sources, budget)) return false;
    begin_agents();
    phase_ = Phase::addresses;
  }
  while (!agents_left_.empty() || !stages_left_.empty()) {
    if (budget <= 0) return false;
    const std::size_t visited =
        agents_left_.empty()
            ? list_stage(stages_left_.extract(stages_left_.begin()).value())
            : list_agent(agents_left_.extract(agents_left_.begin()).value(), sources);
    budget -= static_cast<std::ptrdiff_t>(visited);
    if (!has_peers_ && !stages_.empty()) begin_peers();
  }
  phase_ = Phase::instances;
  return true;
}

void DiscoveryTable::begin_agents() {
  if (!std::exchange(has_begun_, true)) {
    for (const auto& [id, agent] : state_.agents()) mark(id);
    for (const auto& project : documents::projects.all(state_.tables()))
      marked_projects_.insert(project->name);
  }
  agents_left_ = std::exchange(marked_agents_, {});
  if (!has_peers_ && is_network_probed(state_)) begin_peers();
  for (const JobId& job : std::exchange(marked_jobs_, {})) {
    for (auto one = stages_.lower_bound({job, 0}); one != stages_.end() && one->first.first == job;
         ++one)
      stages_left_.insert(one->first);
  }
  bool admits_others = false;
  for (const std::string& name : std::exchange(marked_projects_, {}))
    admits_others |= list_project(name);
  if (!admits_others) return;
  for (const auto& [id, agent] : state_.agents()) changed_agents_.insert(id);
}

void DiscoveryTable::begin_peers() {
  has_peers_ = true;
  for (const auto& [id, agent] : state_.agents()) agents_left_.insert(agents_left_.end(), id);
}

// Returns true if the project admits other clients than before.
bool DiscoveryTable::list_project(const std::string& name) {
  wire::NetworkRow row{.project = name};
  if (const auto project = documents::projects.find(state_.tables(), name))
    row.allow_from = project->allow_from;
  const std::vector<std::string> before = std::exchange(allowed_[name], row.allow_from);
  if (row.allow_from.empty()) allowed_.erase(name);
  if (before == row.allow_from) return false;
  for (const std::string& client : before) {
    admitting_[client].erase(name);
    if (admitting_[client].empty()) admitting_.erase(client);
  }
  for (const std::string& client : row.allow_from) admitting_[client].insert(name);
  set_row(std::move(row));
  return true;
}

std::size_t DiscoveryTable::list_agent(const AgentId& id, const InstanceSources& sources) {
  const AgentRecord* record = state_.find(id);
  const TasksOfAgent* tasks = record == nullptr ? nullptr : state_.tasks_of(id);
  const std::size_t count = tasks == nullptr ? 0 : tasks->keys.size();
  std::set<std::string> projects;
  std::vector<const TaskRecord*> addressed;
  std::size_t addresses = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const TaskRecord* task = state_.find(tasks->keys[i]);
    if (task == nullptr || is_terminal(task->status.state)) continue;
    if (task->details->address != 0) ++addresses;
    if (const StageSpec* stage = registry::stage_of(state_.tables(), task->job)) {
      add_client_projects(stage->settings, record->network, projects);
      if (task->details->address != 0 && !has_host_ports(*stage, *record))
        addressed.push_back(task);
      // The agent needs the list of the machines that may connect.
      if (!has_peers_ && closes_bridge_ports(state_.find(task->job->job), *stage, *record))
        begin_peers();
    } else if (const auto spec = wire::decode_task_spec(task->own_spec().view())) {
      add_client_projects(spec->settings, record->network, projects);
    }
  }
  Agent& agent = agents_[id];
  if (!std::ranges::equal(agent.projects, projects)) {
    agent.projects.assign(projects.begin(), projects.end());
    changed_agents_.insert(id);
  }
  set_addresses(agent, addressed);
  set_host_ports(id, addresses > addressed.size() ? tasks_with_host_ports(state_, *record)
                                                  : std::vector<wire::NetworkTask>());
  if (projects.empty()) agents_.erase(id);
  // The filter of an absent agent may be outdated, so all other agents must judge its tasks.
  if (has_peers_) set_row(network_row_of(id, sources, !sources.has_reported(id)));
  return 1 + count;
}

void DiscoveryTable::set_addresses(Agent& agent, const std::vector<const TaskRecord*>& addressed) {
  decltype(agent.addresses) now;
  now.reserve(addressed.size());
  for (const TaskRecord* task : addressed) {
    const auto stage = stages_.try_emplace({task->job->job, task->job->stage}).first;
    now.emplace_back(task->details->address, &*stage);
  }
  std::sort(now.begin(), now.end());
  decltype(agent.addresses) changed;
  std::ranges::set_symmetric_difference(agent.addresses, now, std::back_inserter(changed));
  for (const auto& one : changed) {
    auto& [key, addresses] = *one.second;
    if (std::binary_search(now.begin(), now.end(), one)) {
      addresses.insert(one.first);
    } else {
      addresses.erase(addresses.find(one.first));
    }
    stages_left_.insert(key);
  }
  agent.addresses = std::move(now);
}

// All agents get these tasks, because a scheduler or a load balancer may run on any machine.
void DiscoveryTable::set_host_ports(const AgentId& agent, std::vector<wire::NetworkTask> tasks) {
  const std::string key = "host ports " + agent.value();
  if (tasks.empty()) return topics_.erase(key);
  const auto rows = std::make_shared<wire::DiscoveryRows>();
  for (wire::NetworkTask& task : tasks) {
    const std::uint32_t address = task.address;
    rows->tasks.push_back({.task = std::move(task), .addresses = {address}});
  }
  topics_.set(key, {Audience(), key, rows, registry::hash_of_fields(*rows)});
  if (!has_peers_) begin_peers();
}

std::size_t DiscoveryTable::list_stage(const Stages::key_type& stage) {
  const std::string key = "stage " + stage.first.value() + " " + std::to_string(stage.second);
  const auto& addresses = stages_[stage];
  const JobRecord* job = state_.find(stage.first);
  if (addresses.empty() || job == nullptr || stage.second >= job->spec.stages.size()) {
    if (addresses.empty()) stages_.erase(stage);
    topics_.erase(key);
    return 1;
  }
  const auto rows = std::make_shared<wire::DiscoveryRows>();
  rows->tasks.push_back({.task = network_task_of(state_, *job, stage.second),
                         .addresses = {addresses.begin(), addresses.end()}});
  const wire::NetworkTask& task = rows->tasks.front().task;
  const bool is_deferrable = !is_discoverable(job->spec) && task.allow_from.empty();
  topics_.set(key,
              {audience_of(task), task.name, rows, registry::hash_of_fields(*rows), is_deferrable});
  return 1 + addresses.size();
}

void DiscoveryTable::set_row(wire::NetworkRow row) {
  const std::string key = "row " + wire::key_of_row(row);
  if (wire::is_removal(row)) return topics_.erase(key);
  const Audience audience = row.project.empty() ? Audience() : Audience{row.project};
  const auto rows = std::make_shared<wire::DiscoveryRows>();
  rows->network.push_back(std::move(row));
  topics_.set(key, {audience, key, rows, registry::hash_of_fields(*rows)});
}

std::set<std::string> DiscoveryTable::projects_for(const AgentId& id) const {
  const auto agent = agents_.find(id);
  auto own = agent == agents_.end() ? std::vector<std::string>() : agent->second.projects;
  // The filter of each agent judges all bridged tasks of its machine, as members of this project.
  own.emplace_back(default_project);
  std::set<std::string> projects(own.begin(), own.end());
  const auto add_admitting = [&](const std::string& client) {
    if (const auto found = admitting_.find(client); found != admitting_.end())
      projects.insert(found->second.begin(), found->second.end());
  };
  std::ranges::for_each(own, add_admitting);
  add_admitting(every_project);
  return projects;
}

}  // namespace cluster::operators
