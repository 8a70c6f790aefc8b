// Builds an image on this machine, and sends it to the agents that store it.
#pragma once

#include "client/call.hpp"
#include "cluster/client/images.hpp"

namespace cluster::calls {

// Call it inside `Call::blocking`.
Result<BuiltImage> build_image(const Call&, const ImageBuild&, const ImageBuildOptions&);

}  // namespace cluster::calls
