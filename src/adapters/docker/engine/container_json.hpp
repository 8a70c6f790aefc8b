// Shows containers as Docker does, and selects them by its filters. Pure.
#pragma once

#include <string>
#include <vector>

#include "adapters/docker/engine/container.hpp"
#include "adapters/docker/engine/images.hpp"

namespace cluster::docker {

// Applies the parameters all, limit and filters of /containers/json. The newest comes first.
// Only the filter "ancestor" needs the images.
Result<std::vector<const Container*>> select_containers(const std::vector<Container>&, const Query&,
                                                        const ImagesByDigest& = {});
Json container_summary(const Container&, WallTime now);  // A row of /containers/json.
// `body` is the stored request that has created it.
Json container_details(const Container&, Json body);

}  // namespace cluster::docker
