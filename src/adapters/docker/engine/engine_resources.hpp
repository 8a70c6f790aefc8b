// Says which limits the agents enforce, and how much disk space a project's objects use.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "adapters/docker/common/request.hpp"
#include "adapters/docker/engine/container.hpp"
#include "adapters/docker/engine/images.hpp"

namespace cluster::docker {

bool enforces_limits(const AgentInfo&);
void warn_about_limits(const Scope&, const StageSpec&, std::vector<std::string>& warnings);

// It lacks the volumes whose agents do not respond or do not let the caller see them.
std::map<std::string, std::uint64_t> volume_sizes(const Scope&);
// Adds SizeRw and SizeRootFs to a container's row or details. `sizes` is from `volume_sizes`.
void add_container_sizes(const Container&, const std::map<std::string, std::uint64_t>& sizes,
                         const ImagesByDigest&, Json& row);
Result<Reply> get_disk_usage(Request&);

}  // namespace cluster::docker
