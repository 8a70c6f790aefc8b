// Names the images that clients build and agents store: "cluster://NAME@sha256:DIGITS".
//
// The digest is that of the OCI manifest. The name only selects the agents that store the image, so
// that its versions share their layers there.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace cluster {

inline constexpr std::size_t image_replicas = 3;
// The document "held-images/PROJECT/DIGEST" keeps an image. Its value is "id " and the project's
// id.
inline constexpr std::string_view held_image_documents = "held-images/";

struct BuiltImageName {
  std::string name;
  std::string digest;
};

std::optional<BuiltImageName> parse_built_image(std::string_view image);
std::string to_string(const BuiltImageName&);

}  // namespace cluster
