// Docker's daemon matches the keys of a body in any case, and ignores those that it does not know.
// Handlers get bodies with Docker's own spelling, so a key that they leave unread is a feature that
// this cluster lacks. Pure.
#pragma once

#include <string_view>

#include "adapters/docker/common/formats.hpp"

namespace cluster::docker {

// `route` is a pattern such as "/services/*/update". Bodies of unknown routes stay as they are.
Json canonical_body(std::string_view route, const Json& body);

}  // namespace cluster::docker
