// Selects images by their names, their ids and Docker's filters. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "adapters/docker/engine/images.hpp"

namespace cluster::docker {

// `name` is a name, an id, or the beginning of only one id.
Result<Json> select_image(const ImagesByDigest&, const std::string& name);
// Returns the rows of /images/json.
Result<Json> select_images(const ImagesByDigest&, const Query&, WallTime now);
// Returns the ids of these images and of those committed from them. It skips unknown names.
std::set<std::string> with_descendants(const ImagesByDigest&,
                                       const std::vector<std::string>& names);

}  // namespace cluster::docker
