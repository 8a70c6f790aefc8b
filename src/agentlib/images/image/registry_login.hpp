// Chooses the credentials for one image, and provides them as a file that skopeo can read.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "agentlib/images/image/image_records.hpp"
#include "api/images/image_name.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

struct RegistryLogin {
  std::string auth_file{};              // Empty: there are no credentials.
  std::shared_ptr<OwnedFile> memory{};  // Holds those of the secret, which never reach a disk.
  ImageUser user{};
};

// `registry` is the agent's default one.
ImageUser user_of_image(const ImageName&, std::string_view secret, std::string_view registry);

// Prefers `secret` (base/task/registry_secret.hpp) to the agent's file if it has an entry for the
// image, and the project's entry to the cluster's.
Result<RegistryLogin> registry_login_for(const ImageName&, std::string_view secret,
                                         const std::string& agents_file, std::string_view registry);

}  // namespace cluster::agentlib
