// Builds an image on this machine, and sends it to the agents that store it.
#pragma once

#include "api/model/built_images.hpp"
#include "client/call.hpp"
#include "cluster/client/images.hpp"

namespace cluster::calls {

// Call it inside `Call::blocking`.
Result<BuiltImage> build_image(const Call&, const ImageBuild&, const ImageBuildOptions&);

struct BaseImage {
  BuiltImage built{};
  std::string local_id{};  // A later Dockerfile on this machine can name it so.
};
// Does the same as `build_image`, for an image that other builds may use.
Result<BaseImage> build_base_image(const Call&, const ImageBuild&, const ImageBuildOptions&);

// Copies an image from the agents of one cluster to one agent of another, which replicates it.
Result<void> copy_built_image(const Call& from, const Call& to, const BuiltImageName&);

}  // namespace cluster::calls
