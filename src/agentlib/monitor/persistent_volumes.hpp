// The persistent volumes of an agent: directories that tasks have created by name and that stay on
// the machine. These functions block, the first one for long if there are many files.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/wire/monitor_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

struct VolumeUse {
  std::uint32_t tasks = 0;      // So many use the volume now.
  std::uint64_t bytes_max = 0;  // The size that they give it; 0: none.
};
using VolumeUses = std::map<std::string, VolumeUse>;

std::vector<wire::VolumeRow> list_volumes(const std::string& directory, const VolumeUses& uses);
// Fills in the role and the generation.
void add_identity(const std::string& directory, wire::VolumeRow& row);

// Deletes a volume that no task uses. If it is a link, the files at its target stay.
Result<void> remove_volume(const std::string& directory, const std::string& name);

}  // namespace cluster::agentlib
