// Asks a registry which version a tag has at present. This is a HEAD request, which registries do
// not count as a download, unlike the GET request with which skopeo begins.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "api/images/image_name.hpp"

namespace cluster::agentlib {

struct RegistryAccess {
  std::string auth_file{};                    // See `SkopeoOptions`.
  bool may_lack_tls = false;                  // Or have a certificate that nobody can check.
  std::vector<std::string> blocked_ranges{};  // The registry cannot lead to these addresses.
};

// Returns the digest of the tag's manifest, or of the list of manifests for several kinds of
// machines. Empty: the registry did not tell it, and skopeo may know a way, such as a mirror or a
// certificate of its own.
std::string ask_version(const ImageName& name, const RegistryAccess& access,
                        const std::stop_token& cancel);

}  // namespace cluster::agentlib
