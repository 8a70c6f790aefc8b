// A lookup of a tag has failed on an agent whose tasks would then use an image from its cache.
#pragma once

#include <string_view>

namespace cluster {

// The agent's error ends with this. The leader reads it, so it must not change.
inline constexpr std::string_view cached_tag_suffix = "; the cached image may be outdated";

}  // namespace cluster
