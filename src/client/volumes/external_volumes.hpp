// Each agent lists the external volumes that its tasks have used, also after an instance has moved
// on. Rows with the same name, plug-in and id are one volume, and removing any of them deletes it.
#pragma once

#include <string>
#include <vector>

#include "client/volumes/volume_finder.hpp"

namespace cluster::calls {

// Leaves out the rows of agents from which an external volume has moved.
void hide_moved_volumes(VolumesOfAgents&, const std::vector<VolumeUser>&);

// Deletes the external volume with this name, unless a task of any agent uses it or an instance
// needs it. Returns nothing if the name does not stand for one.
Result<std::vector<VolumeRef>> remove_external_volume(const Call&, const KnownVolumes&,
                                                      const std::string& agent,
                                                      const std::string& name);

}  // namespace cluster::calls
