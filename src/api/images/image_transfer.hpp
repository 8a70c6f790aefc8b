// Copies built images to and from agents. Only missing blobs are sent, and a copy that was
// interrupted continues where it stopped. These functions block.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "api/images/image_layout.hpp"
#include "api/model/built_images.hpp"

namespace cluster::agentlib {

// Sends a request to one agent, and waits. A `Failure` is returned as its error.
using AskImagePeer = std::function<Result<wire::AdminBody>(const wire::AdminBody&)>;

// Makes the agent a replica of an image in `layout`. Returns the number of bytes that it lacked.
Result<std::uint64_t> push_image(const std::string& layout, const BuiltImageName&,
                                 const AskImagePeer& to);

// Does the same for an image that another agent has.
Result<std::uint64_t> relay_image(const AskImagePeer& from, const BuiltImageName&,
                                  const AskImagePeer& to);

// Does the same for one blob.
Result<std::uint64_t> relay_blob(const AskImagePeer& from, const std::string& digest,
                                 const AskImagePeer& to);

}  // namespace cluster::agentlib
