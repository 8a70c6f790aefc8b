// The secret with the credentials for image registries, in the format that `docker login` writes.
// The leader sends it with each task that has an image, and agents prefer it to their own file.
// A project may have a secret of the same name for its own pulls.
#pragma once

namespace cluster::rules {

inline constexpr const char* registry_secret = "cluster/registry-auth";
// A task gets the result of `with_project_logins` under this name, which no secret can have.
inline constexpr const char* joined_registry_secrets = "registry logins";

}  // namespace cluster::rules
