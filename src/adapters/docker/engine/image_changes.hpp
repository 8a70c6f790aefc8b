// Applies the Dockerfile instructions of `docker commit --change` and `import --change`. Pure.
#pragma once

#include <string>
#include <vector>

#include "adapters/docker/common/formats.hpp"

namespace cluster::docker {

// `config` is the member of that name in an image. A change may have several lines.
Result<Json> with_image_changes(Json config, const std::vector<std::string>& changes);

}  // namespace cluster::docker
