#include "jobs/homes.hpp"

#include <utility>

#include "jobs/placement_rules.hpp"

namespace cluster::jobs {

bool must_return(const JobSpec& job, const AgentRecord* agent) {
  if (agent != nullptr && agent->state == AgentRecord::State::gone) return false;
  if (job.stages.front().settings.ordered) return true;
  return agent != nullptr && agent->state == AgentRecord::State::registered &&
         agent->service == AgentRecord::Service::active &&
         PlacementRules::why_never(job, 0, *agent).empty();
}

const Homes::Stored& Homes::of(const std::string& service) const {
  const DocumentRecord* document = state_.documents().get(document_of_volumes(service));
  const std::uint64_t revision = document == nullptr ? 0 : document->revision;
  Stored& known = known_[service];
  if (known.revision == revision) return known;
  known = {.revision = revision};
  if (document == nullptr) return known;
  auto volumes = parse_service_volumes(document->value.view());
  known.is_readable = volumes && volumes->newer.empty();
  if (known.is_readable) known.volumes = *std::move(volumes);
  return known;
}

std::optional<AgentId> Homes::home_of(const JobSpec& job, std::uint32_t instance) const {
  const std::vector<std::string> volumes = volumes_of(job, instance);
  if (volumes.empty()) return std::nullopt;
  const Stored& stored = of(job.service);
  const VolumeMove* move = find_move(stored.volumes, instance);
  if (!stored.is_readable || (move != nullptr && holds_back(*move))) return AgentId();
  for (const std::string& volume : volumes) {
    const VolumeHome* home = find_home(stored.volumes, instance, volume);
    if (home == nullptr) continue;  // It is new in this version of the service.
    const AgentId agent(home->agent);
    return must_return(job, state_.find(agent)) ? std::optional(agent) : std::nullopt;
  }
  return std::nullopt;
}

std::vector<VolumeHome> Homes::missing_on(const AgentId& agent, const JobSpec& job,
                                          std::uint32_t instance) const {
  std::vector<VolumeHome> missing;
  for (std::string& volume : volumes_of(job, instance)) {
    const VolumeHome* home = find_home(of(job.service).volumes, instance, volume);
    if (home != nullptr && home->agent == agent.value()) continue;
    missing.push_back({.instance = instance, .volume = std::move(volume), .agent = agent.value()});
  }
  return missing;
}

SetDocument Homes::add(const std::string& service, std::vector<VolumeHome> homes) const {
  const Stored& stored = of(service);
  ServiceVolumes volumes = stored.volumes;
  volumes.service = service;
  for (VolumeHome& home : homes) set_home(volumes, std::move(home));
  return {.name = document_of_volumes(service),
          .value = Bytes(to_json(volumes)),
          .replaces = stored.revision,
          .jobs = {},
          .at = {}};
}

}  // namespace cluster::jobs
