// Keeps tasks away from the volumes of ordered services.
#pragma once

#include <algorithm>
#include <ranges>
#include <string>

#include "cluster/task.hpp"
#include "model/service_volumes.hpp"
#include "registry/state/cluster_state.hpp"

namespace cluster::registry {

// Says which volume of the task belongs to an instance of another service; empty if none does. So
// do snapshots and other copies whose names continue that of such a volume: "db.0.data.monday".
inline std::string foreign_volume(const ClusterState& state, const TaskSpec& task) {
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  for (const VolumeMount& volume : task.settings.volumes) {
    if (volume.kind != VolumeKind::persistent) continue;
    for (std::string_view name = volume.source; name.find('.') != name.npos;
         name = name.substr(0, name.rfind('.'))) {
      const auto owner = owner_of_volume(name);
      const DocumentRecord* document =
          owner ? state.documents().get(document_of_volumes(*owner)) : nullptr;
      if (document == nullptr) continue;
      const auto known = parse_service_volumes(document->value.view());
      if (!known) continue;
      const auto home = std::ranges::find(known->homes, name, &VolumeHome::volume);
      if (home == known->homes.end()) continue;
      if (job != nullptr && job->spec.service == *owner) break;
      return "volume " + volume.source + " belongs to instance " + std::to_string(home->instance) +
             " of service " + *owner + "; choose another name";
    }
  }
  return {};
}

}  // namespace cluster::registry
