#include "api/model/built_images.hpp"

#include "api/model/image_pins.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_needs.hpp"

namespace cluster {

std::optional<BuiltImageName> parse_built_image(std::string_view image) {
  constexpr std::size_t name_size_max = 180;  // With the digest, it is the name of a file.
  if (!image.starts_with(built_image_prefix)) return std::nullopt;
  image.remove_prefix(built_image_prefix.size());
  const std::size_t at = image.find('@');
  if (at > name_size_max || !rules::is_id(image.substr(0, at)) || !is_digest(image.substr(at + 1)))
    return std::nullopt;
  return BuiltImageName{.name = std::string(image.substr(0, at)),
                        .digest = std::string(image.substr(at + 1))};
}

std::string to_string(const BuiltImageName& image) {
  return std::string(built_image_prefix) + image.name + "@" + image.digest;
}

}  // namespace cluster
