// The secret with the credentials for image registries, in the format that `docker login` writes.
// The leader sends it with each task that has an image, and agents prefer it to their own file.
#pragma once

namespace cluster::rules {

inline constexpr const char* registry_secret = "cluster/registry-auth";

}  // namespace cluster::rules
