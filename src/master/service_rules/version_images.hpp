// Decides which image digests the versions of a service pin (api/model/image_pins.hpp). Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "api/model/image_pins.hpp"
#include "api/wire/service_messages.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::services {

// Replaces the digest of a tag whose failed lookup fails a deployment. An agent that would use its
// cached image responds with `conflict`.
inline constexpr std::string_view digest_unchecked = "unchecked";

struct VersionImages {
  ImagePins pins{};
  std::string problem{};              // See `ServiceVersion::image_problem`.
  std::string volumes{};              // See `wire::DeployRequest::image_volumes`.
  bool is_missing = false;            // See `wire::DeployRequest::is_image_missing`.
  std::vector<std::string> failed{};  // The agents were asked for these tags of registries in vain.
};

// Returns the images of the version that a request deploys. `running` is the version that the
// service has or goes to, or null. A tag that could not be looked up keeps its digest.
Result<VersionImages> images_to_deploy(const wire::DeployRequest&, const ServiceVersion* running,
                                       bool has_same_tasks);

// Combines what several agents have answered about one image: a digest or `digest_varies`. Fails
// with the first error if none has a digest.
Result<std::string> agreed_digest(const std::vector<Result<std::string>>& answers);

}  // namespace cluster::services
