#include "master/jobs/evacuations.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

#include "api/model/service_volumes.hpp"
#include "api/rules/spot.hpp"
#include "base/task/external_volumes.hpp"
#include "cluster/project_names.hpp"
#include "master/state/volume_sets.hpp"

namespace cluster::jobs {
namespace {

IndexTerms evacuated_terms(const AgentRecord& agent) {
  return registry::moves_volume_sets(&agent) ? IndexTerms{""} : IndexTerms();
}
constexpr TableIndex<AgentRecord> evacuated_agents{"evacuated agents", evacuated_terms};

// Returns rules that forbid these agents. Each pattern names several, because rules are limited.
void add_rules_against(const std::vector<std::string>& agents, std::vector<PlacementRule>& rules) {
  constexpr std::size_t pattern_size = 200;
  std::string pattern;
  for (const std::string& agent : agents) {
    if (!pattern.empty()) pattern += '|';
    for (const char c : agent) {
      if (std::isalnum(static_cast<unsigned char>(c)) == 0 && c != '-' && c != '_') pattern += '\\';
      pattern += c;
    }
    if (pattern.size() < pattern_size && &agent != &agents.back()) continue;
    rules.push_back({"agent", PlacementOperator::unlike, std::exchange(pattern, {})});
  }
}

}  // namespace

bool TaskTies::touches(const VolumeSet& set) const {
  const auto is_in_set = [&](const std::string& volume) { return set.has(volume); };
  return std::ranges::any_of(volumes, is_in_set) || std::ranges::any_of(external, is_in_set) ||
         std::ranges::count(set.groups, group) > 0;
}

bool has_ties(const TaskSettings& settings) {
  return !settings.colocate.empty() ||
         std::ranges::count(settings.volumes, VolumeKind::persistent, &VolumeMount::kind) > 0;
}

TaskTies ties_of(const JobSpec& job, std::size_t stage, std::uint32_t instance) {
  const TaskSettings& settings = job.stages[stage].settings;
  if (!has_ties(settings)) return {};
  TaskTies ties{.group = qualified_name(settings.project, settings.colocate)};
  for (const VolumeMount& mount : mounts_of(settings, job.service, instance)) {
    if (mount.kind != VolumeKind::persistent) continue;
    (is_external(mount) ? ties.external : ties.volumes).push_back(mount.source);
  }
  return ties;
}

std::vector<std::pair<AgentId, const EvacuationRecord&>> Evacuations::all() const {
  std::vector<std::pair<AgentId, const EvacuationRecord&>> records;
  for (const auto& record : documents::evacuations.all(state_)) {
    if (!record.is_foreign()) records.emplace_back(AgentId(record.key()), *record);
  }
  return records;
}

std::set<AgentId> Evacuations::unlisted() const {
  std::set<AgentId> agents;
  for (const AgentRecord* agent : state_.agents().lookup(evacuated_agents)) {
    if (is_unlisted(agent->id)) agents.insert(agent->id);
  }
  return agents;
}

bool Evacuations::is_unlisted(const AgentId& agent) const {
  return registry::moves_volume_sets(state_.find(agent)) && find(agent) == nullptr;
}

const EvacuationRecord* Evacuations::find(const AgentId& agent) const {
  return documents::evacuations.find(state_, agent.value()).understood();
}

bool Evacuations::keeps(const AgentId& agent, const TaskTies& ties) const {
  return is_unlisted(agent) || find_keeping(agent, ties) != nullptr;
}

const VolumeSet* Evacuations::find_keeping(const AgentId& agent, const TaskTies& ties) const {
  const EvacuationRecord* record = find(agent);
  if (record == nullptr || !registry::moves_volume_sets(state_.find(agent))) return nullptr;
  for (const VolumeSet& set : record->sets) {
    if (set.step != VolumeSetStep::retiring && ties.touches(set)) return &set;
  }
  return nullptr;
}

const VolumeSet* Evacuations::find_holding(const TaskTies& ties,
                                           const std::optional<AgentId>& home) const {
  for (const auto& [agent, record] : all()) {
    for (const VolumeSet& set : record.sets) {
      const bool has_other_copies = home && *home != agent && home->value() != set.to;
      if (set.holds_tasks() && !has_other_copies && ties.touches(set)) return &set;
    }
  }
  return nullptr;
}

Resources resources_of(const VolumeSet& set) {
  auto resources = Resources::parse(set.demand.resources);
  return resources ? *std::move(resources) : Resources();
}

JobSpec stand_in_for(const VolumeSet& set) {
  StageSpec stage;
  stage.name = "main";
  stage.command.shell = "true";
  stage.resources = resources_of(set);
  stage.settings.placement = set.demand.placement;
  if (!set.volumes.empty() && std::ranges::none_of(set.demand.placement, is_about_spot))
    stage.settings.placement.push_back(rule_against_spot());
  return {.id = {}, .name = "volumes", .kind = JobKind::batch, .stages = {std::move(stage)}};
}

std::vector<SetDemand> demand_of_sets(const ClusterState& state) {
  const Evacuations evacuations(state);
  std::vector<SetDemand> demands;
  for (const auto& [agent, record] : evacuations.all()) {
    if (!registry::moves_volume_sets(state.find(agent))) continue;
    for (const VolumeSet& set : record.sets) {
      // No role demands room for an idle group, or for a set that cannot be copied.
      if (set.step >= VolumeSetStep::copying || set.demand.role.empty()) continue;
      JobSpec job = stand_in_for(set);
      job.id = JobId("volumes-of-" + agent.value() + "-" + std::to_string(demands.size()));
      StageSpec& stage = job.stages.front();
      if (stage.resources.cpus() == Scalar()) stage.resources.set("cpus", Scalar::thousandths(10));
      add_rules_against(set.occupied, stage.settings.placement);
      demands.push_back({std::move(job), set.demand.features});
    }
  }
  return demands;
}

}  // namespace cluster::jobs
