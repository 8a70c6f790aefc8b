#include "master/jobs/homes.hpp"

#include <algorithm>
#include <utility>

#include "api/rules/placement_rules.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/volume_locations.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/document_index.hpp"
#include "master/state/volume_sets.hpp"

namespace cluster::jobs {
namespace {

IndexTerms home_agent_terms(const ServiceVolumes& volumes) {
  IndexTerms terms;
  for (const VolumeHome& home : volumes.homes) terms.push_back(home.agent);
  return terms;
}
constexpr DocumentIndex<documents::volumes, home_agent_terms> volumes_by_agent{"volumes by agent"};

// Returns the record of a volume whose instance starts on another agent without a move.
VolumeHome relocated(VolumeHome home, const JobSpec& job) {
  if (!job.stages.front().settings.ordered) {
    // Other jobs may use the volume of this name on the new agent, so it is taken as it is.
    // By its generation, restored masters recognize the volume as the successor.
    return {.instance = home.instance,
            .volume = home.volume,
            .generation = highest_generation(home) + 1,
            .note = home.note};
  }
  if (!find_mount(job, home)->csi.driver.empty()) {
    home.note.clear();
  } else if (home.agent.empty()) {
    begin_generation(home, VolumeOrigin::empty);
  }
  return home;
}

// True if a rule keeps this instance off an agent that has another one. With `every_agent`, which
// is the rule for the attribute "agent", no instance is the first.
bool is_kept_apart(const TaskSettings& settings, std::uint32_t instance) {
  return std::ranges::any_of(settings.placement, [&](const PlacementRule& one) {
    using enum PlacementOperator;
    const bool separates = one.rule == unique || one.rule == spread || one.rule == at_most;
    return separates && one.weight == 0 && (instance > 0 || one.attribute == "agent");
  });
}

// A volume to which an instance of a service writes alone attracts no second one.
std::vector<std::string> volumes_to_follow(const JobSpec& job, std::uint32_t instance,
                                           std::size_t stage) {
  const TaskSettings& settings = job.stages[stage].settings;
  if (is_kept_apart(settings, instance) || (instance > 0 && !volumes_of(job, 0).empty())) return {};
  std::vector<std::string> names;
  for (const VolumeMount& mount : settings.volumes) {
    const bool is_local = mount.kind == VolumeKind::persistent && mount.csi.driver.empty();
    if (is_local && (job.service.empty() || !is_lone(mount))) names.push_back(mount.source);
  }
  return names;
}

// A task without a group goes to the volume of a group, unless its rules ask for other agents.
std::optional<AgentId> home_of_group_volume(const ClusterState& state, const JobSpec& job,
                                            std::uint32_t instance, std::size_t stage) {
  const TaskSettings& settings = job.stages[stage].settings;
  const auto has_rule = [&](PlacementOperator rule) {
    return std::ranges::count(settings.placement, rule, &PlacementRule::rule) > 0;
  };
  const bool needs_own = has_rule(PlacementOperator::spread) ||
                         has_rule(PlacementOperator::at_most) ||
                         std::ranges::any_of(settings.volumes, is_lone);
  if (settings.ordered || has_rule(PlacementOperator::unique) || (instance > 0 && needs_own))
    return std::nullopt;
  for (const VolumeMount& mount : settings.volumes) {
    if (!is_on_agent_disk(mount)) continue;
    const AgentRecord* agent = state.find(find_volume_agent(state, mount.source));
    if (agent != nullptr && PlacementRules::why_never(job, stage, *agent).empty()) return agent->id;
  }
  return std::nullopt;
}

// Returns an evacuated agent that may have a volume of the task, but has no list yet; or no id.
AgentId find_unlisted(const ClusterState& state, const Evacuations& evacuations, const JobSpec& job,
                      std::uint32_t instance, std::size_t stage) {
  if (evacuations.unlisted().empty() || volumes_to_follow(job, instance, stage).empty()) return {};
  for (const AgentId& agent : evacuations.unlisted()) {
    if (PlacementRules::why_never(job, stage, *state.find(agent)).empty()) return agent;
  }
  return {};
}

// Returns a volume of the task that a restore is about to replace, or an empty text. A live volume
// stays in use until the restore is decided.
std::string find_restored(const ClusterState& state, const JobSpec& job, std::uint32_t instance,
                          std::size_t stage, const std::optional<AgentId>& home) {
  if (!registry::has_active_recoveries(state)) return {};
  for (const std::string& volume : ties_of(job, stage, instance).volumes) {
    for (const auto& recovery : registry::recoveries_of(state, volume)) {
      if (!may_use_volume(role_of(job.stages[stage]), recovery->role)) continue;
      for (const VolumeRecovery& part : registry::parts_of_recovery(*recovery)) {
        if (part.from == part.to && !part.is_decided()) continue;
        const bool is_its =
            !home || home->value() == part.from || home->value() == part.to ||
            std::ranges::count(part.instances, RecoveredInstance{job.service, instance}) > 0;
        if (is_its && std::ranges::count(registry::changed_volumes(part), volume) > 0)
          return volume;
      }
    }
  }
  return {};
}

}  // namespace

bool must_return(const AgentRecord* agent) {
  return agent == nullptr || agent->state != AgentRecord::State::gone;
}

Homes::Stored Homes::of(const std::string& service) const {
  static const ServiceVolumes none;
  const auto volumes = documents::volumes.find(state_, service);
  return {.volumes = volumes.is_foreign() ? none : volumes.or_empty(),
          .revision = volumes.revision(),
          .is_readable = !volumes.is_foreign()};
}

std::vector<std::string> Homes::services_on(const AgentId& agent) const {
  std::vector<std::string> names;
  for (const auto& volumes : volumes_by_agent.lookup(state_, agent.value())) {
    if (!volumes.is_foreign()) names.push_back(volumes.key());
  }
  return names;
}

std::optional<AgentId> Homes::home_of(const JobSpec& job, std::uint32_t instance,
                                      std::size_t stage) const {
  if (!has_ties(job.stages[stage].settings)) return std::nullopt;
  auto home = recorded_home_of(job, instance, stage);
  if (!find_restored(state_, job, instance, stage, home).empty()) return AgentId();
  if (!home && find_unlisted(state_, evacuations_, job, instance, stage)) return AgentId();
  const bool is_held = !evacuations_.all().empty() &&
                       evacuations_.find_holding(ties_of(job, stage, instance), home) != nullptr;
  return is_held ? AgentId() : home;
}

std::string Homes::why_evacuated(const JobSpec& job, std::uint32_t instance,
                                 std::size_t stage) const {
  const auto home = recorded_home_of(job, instance, stage);
  if (const std::string volume = find_restored(state_, job, instance, stage, home); !volume.empty())
    return "waits for the restore of its volume " + volume;
  if (const AgentId agent = find_unlisted(state_, evacuations_, job, instance, stage);
      agent && !home)
    return "waits until agent " + agent.value() +
           ", which is being drained, has listed its volumes";
  const TaskTies ties = ties_of(job, stage, instance);
  const VolumeSet* set = evacuations_.find_holding(ties, home);
  if (set == nullptr && home) set = evacuations_.find_keeping(*home, ties);
  return set == nullptr ? "" : "waits, because " + progress_of(*set);
}

std::optional<AgentId> Homes::recorded_home_of(const JobSpec& job, std::uint32_t instance,
                                               std::size_t stage) const {
  const auto group = find_group_home(state_, job.stages[stage].settings);
  if (group && group->agent.empty()) return AgentId();
  if (auto own = own_home_of(job, instance)) return own;
  if (group) return group->agent;
  const auto followed = followed_home_of(job, instance, stage);
  return followed ? followed : home_of_group_volume(state_, job, instance, stage);
}

std::optional<AgentId> Homes::followed_home_of(const JobSpec& job, std::uint32_t instance,
                                               std::size_t stage) const {
  if (const AgentId agent = find_recorded_holder(state_, job, stage, instance)) return agent;
  // A service with a volume on each agent still follows one that a drain moves.
  if (job.service.empty()) return std::nullopt;
  const StageSpec& spec = job.stages[stage];
  for (const std::string& volume : volumes_to_follow(job, instance, stage)) {
    const auto place = find_followed(state_, volume);
    const AgentRecord* agent = place ? state_.find(AgentId(place->agent)) : nullptr;
    if (agent == nullptr || !may_use_volume(role_of(spec), place->role)) continue;
    const bool serves = agent->state == AgentRecord::State::registered &&
                        agent->service == AgentRecord::Service::active;
    if ((serves || registry::moves_volume_sets(agent)) &&
        PlacementRules::why_never(job, stage, *agent).empty())
      return agent->id;
  }
  return std::nullopt;
}

std::optional<AgentId> Homes::own_home_of(const JobSpec& job, std::uint32_t instance) const {
  const std::vector<std::string> volumes = volumes_of(job, instance);
  if (volumes.empty()) return std::nullopt;
  const Stored& stored = of(job.service);
  const VolumeMove* move = find_move(stored.volumes, instance);
  if (!stored.is_readable || (move != nullptr && holds_back(*move))) return AgentId();
  if (find_blocking(job, instance) != nullptr) return AgentId();
  for (const std::string& volume : volumes) {
    const VolumeHome* home = find_home(stored.volumes, instance, volume);
    // It is new in this version of the service, or was given up.
    if (home == nullptr || home->agent.empty()) continue;
    // If the agent is gone, the engine of services first looks for the volume on other agents.
    return AgentId(home->agent);
  }
  return std::nullopt;
}

const VolumeHome* Homes::find_blocking(const JobSpec& job, std::uint32_t instance) const {
  for (const std::string& volume : volumes_of(job, instance)) {
    const VolumeHome* home = find_home(of(job.service).volumes, instance, volume);
    if (home != nullptr && (home->must_stop || !home->problem.empty())) return home;
  }
  return nullptr;
}

std::string Homes::why_inaccessible(const JobSpec& job, std::uint32_t instance,
                                    const std::vector<AgentFeature>& features) const {
  if (!job.stages.front().settings.ordered) return {};
  return cluster::why_inaccessible(of(job.service).volumes, job, instance, features);
}

std::vector<VolumeHome> Homes::missing_on(const AgentId& agent, const JobSpec& job,
                                          std::uint32_t instance) const {
  std::vector<VolumeHome> missing;
  for (std::string& volume : volumes_of(job, instance)) {
    const VolumeHome* known = find_home(of(job.service).volumes, instance, volume);
    if (known != nullptr && known->agent == agent.value()) continue;
    VolumeHome home{.instance = instance, .volume = std::move(volume)};
    if (known != nullptr) home = relocated(*known, job);
    home.agent = agent.value();
    missing.push_back(std::move(home));
  }
  return missing;
}

SetDocument Homes::add(const std::string& service, std::vector<VolumeHome> homes) const {
  const Stored& stored = of(service);
  ServiceVolumes volumes = stored.volumes;
  volumes.service = service;
  for (VolumeHome& home : homes) set_home(volumes, std::move(home));
  return documents::volumes.write(service, volumes, stored.revision);
}

}  // namespace cluster::jobs
