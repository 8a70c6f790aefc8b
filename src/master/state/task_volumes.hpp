// Finds the instance that a volume belongs to, and keeps other tasks away from it.
#pragma once

#include <algorithm>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/format.hpp"
#include "api/model/service.hpp"
#include "api/model/service_volumes.hpp"
#include "cluster/task.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// These two return an empty record if there is none that can be read. It is valid until the
// document changes.
inline const ServiceVolumes& find_service_volumes(const ClusterState& state,
                                                  const std::string& service) {
  return documents::volumes.find(state, service).or_empty();
}
inline const ServiceRecord& find_service_record(const ClusterState& state,
                                                const std::string& service) {
  return documents::services.find(state, service).or_empty();
}

// Returns the roles of all versions. Whoever has changed the role had the permissions for both.
inline std::vector<std::string> roles_of_service(const ClusterState& state,
                                                 const ServiceRecord& service) {
  std::vector<std::string> roles;
  for (const ServiceVersion& version : service.versions) {
    if (const JobRecord* job = state.find(JobId(version.job)))
      roles.push_back(role_of(job->spec.stages.front()));
  }
  return roles;
}

// Returns how long the task runs on while its agent is unreachable. The record of one that an
// earlier release has launched may lack the default for its volumes.
inline Duration unreachable_max_of(const ClusterState& state, const TaskRecord& task) {
  if (task.details->unreachable_max > Duration::zero()) return task.details->unreachable_max;
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  if (job == nullptr || state.format() < format_of_safe_defaults) return {};
  return cluster::unreachable_max_of(job->spec, task.job->stage);
}

struct OwnedVolume {
  const ServiceVolumes& volumes;  // All volumes of its service.
  std::uint32_t instance = 0;
};

// Returns none unless the volume belongs to an instance of an ordered service.
inline std::optional<OwnedVolume> find_owned_volume(const ClusterState& state,
                                                    std::string_view name) {
  const auto owner = owner_of_volume(name);
  if (!owner) return std::nullopt;
  const ServiceVolumes& known = find_service_volumes(state, *owner);
  const auto home = std::ranges::find(known.homes, name, &VolumeHome::volume);
  if (home == known.homes.end()) return std::nullopt;
  const std::uint32_t instance = home->instance;
  return OwnedVolume{known, instance};
}

// Says which volume of the task belongs to an instance of another service; empty if none does. So
// do snapshots and other copies whose names continue that of such a volume: "db.0.data.monday".
inline std::string foreign_volume(const ClusterState& state, const TaskSpec& task) {
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  for (const VolumeMount& volume : task.settings.volumes) {
    if (volume.kind != VolumeKind::persistent) continue;
    for (std::string_view name = volume.source; name.find('.') != name.npos;
         name = name.substr(0, name.rfind('.'))) {
      const auto owned = find_owned_volume(state, name);
      if (!owned) continue;
      const std::string& owner = owned->volumes.service;
      if (job != nullptr && job->spec.service == owner) break;
      return "volume " + volume.source + " belongs to instance " + std::to_string(owned->instance) +
             " of service " + owner + "; choose another name";
    }
  }
  return {};
}

}  // namespace cluster::registry
