// Decides who may see and manage a persistent volume.
//
// A volume belongs to the role that its agent has stored, or else to its project's role. A caller
// who may run tasks there can mount it, and so may also copy, save, restore and remove it. A volume
// that belongs to nobody needs the permission `agents`.
#pragma once

#include <string>
#include <vector>

#include "api/model/service_volumes.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::registry {

// `role` is the one that the volume's agent has stored.
AccessObject object_of_volume(const ClusterState&, const std::string& name,
                              const std::string& role);

// Returns the object of the service, which has the role of its volumes once it is removed.
template <class Tables>
AccessObject object_of_volumes(const Tables& tables, const ServiceVolumes& volumes) {
  AccessObject object = object_in_project(tables, volumes.service);
  if (const auto service = documents::services.find(tables, volumes.service); service.exists()) {
    return service ? object_of(tables, *service) : object;
  }
  if (!object.role.empty() || volumes.homes.empty()) return object;
  for (const VolumeHome& home : volumes.homes) {
    if (home.role != volumes.homes.front().role || home.role == all_roles) return object;
  }
  object.role = volumes.homes.front().role;
  return object;
}

// Returns what the caller needs to read, replace or remove the volume.
std::vector<AccessNeed> needs_to_manage_volume(const ClusterState&, const Caller&,
                                               const std::string& name, const std::string& role);

}  // namespace cluster::registry
