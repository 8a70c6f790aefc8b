#include "client/advice/evidence.hpp"

#include <algorithm>

#include "cluster/project_names.hpp"

namespace cluster::calls {

void add_answer(Evidence& seen, const wire::AgentRows& agents) {
  seen.agent_list = agents;
  bool runs_images = false;
  for (const auto& row : agents.rows) {
    const std::string name = row.record.id.value();
    const bool is_gone = row.record.state == AgentRecord::State::gone;
    for (const auto& problem : row.problems) {
      if (!is_gone || problem.kind == wire::problem_refused)
        seen.agent_problems.push_back({name, problem});
    }
    if (is_gone) continue;
    if (row.certificate) seen.certificates.push_back({"agent " + name, *row.certificate});
    ++seen.agents;
    seen.agents_by_host[row.record.hostname].push_back(name);
    for (const AgentFeature& feature : row.features) {
      if (feature.name != "image") continue;
      runs_images |= feature.missing.empty();
      seen.why_no_images = runs_images ? "" : feature.missing;
    }
    seen.active_agents += row.record.service == AgentRecord::Service::active ? 1 : 0;
    // A refused agent responds, so its machine is not lost. Its problem has the remedy.
    if (std::ranges::count(row.problems, wire::problem_outdated, &wire::AgentProblem::kind) > 0)
      continue;
    if (row.record.state == AgentRecord::State::unreachable) {
      seen.unreachable_agents[name] = row.tasks;
    } else if (!row.connected) {
      seen.silent_agents.push_back(name);
    } else {
      seen.connected_agents.insert(name);
    }
  }
}

void add_answer(Evidence& seen, const wire::ServiceRows& services) {
  seen.unassigned_volumes = services.unassigned;
  seen.leaving_volumes = services.leaving;
  for (const wire::ServiceRow& row : services.rows) {
    const auto volumes =
        std::ranges::find(services.volumes, row.record.name, &ServiceVolumes::service);
    if (volumes != services.volumes.end()) seen.volumes.push_back(*volumes);
    if (!row.problem.empty()) seen.crash_loops[row.record.name] = row.problem;
    if (!row.record.is_stopping) seen.wanted_instances[row.record.name] = row.record.instances;
    std::uint32_t ready = 0;
    for (const wire::VersionCount& count : row.counts) ready += count.ready + count.completed;
    if (row.record.is_stopping || ready >= row.record.instances) continue;
    const auto& deployment = row.record.deployment;
    seen.unready_services.push_back({.name = row.record.name,
                                     .ready = ready,
                                     .wanted = row.record.instances,
                                     .message = deployment ? deployment->message : ""});
  }
}

// The stopped copy of a project that runs in another cluster is no fault.
void add_answer(Evidence& seen, const wire::MigrationRows& migrations) {
  using enum MigrationState;
  for (const wire::MigrationRow& row : migrations.rows) {
    const MigrationInfo& info = row.record.info;
    if (gate_of(row.record) != ProjectGate::fenced || info.state == stopping ||
        info.state == released)
      continue;
    std::erase_if(seen.unready_services,
                  [&](const SeenService& one) { return is_in_project(info.project, one.name); });
  }
}

std::span<const VolumeProtection> protected_volumes(const Evidence& seen) {
  if (!seen.protection) return {};
  return seen.protection->volumes;
}

bool is_agent_connected(const Evidence& seen, const std::string& agent) {
  return seen.connected_agents.contains(agent);
}

bool is_agent_away(const Evidence& seen, const std::string& agent) {
  return seen.unreachable_agents.contains(agent) ||
         std::ranges::count(seen.silent_agents, agent) > 0;
}

bool is_abandoned_volume(const Evidence& seen, const VolumeProtection& one) {
  // A history that was adopted from a holder may not know its instance.
  return !one.is_scheduled &&
         std::ranges::any_of(protected_volumes(seen), [&](const VolumeProtection& other) {
           return other.is_scheduled && other.name == one.name && other.instance &&
                  (!one.instance || other.instance == one.instance);
         });
}

}  // namespace cluster::calls
