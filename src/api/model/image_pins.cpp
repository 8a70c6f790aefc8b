#include "api/model/image_pins.hpp"

#include <algorithm>
#include <set>

#include "base/text/hex.hpp"

namespace cluster {

bool is_digest(std::string_view text) {
  constexpr std::string_view algorithm = "sha256:";
  return text.size() == algorithm.size() + 64 && text.starts_with(algorithm) &&
         text.find_first_not_of(hex_digits, algorithm.size()) == text.npos;
}

bool is_local_image(std::string_view name) {
  return name.starts_with("oci:") || name.starts_with("oci-archive:") ||
         name.starts_with("docker-archive:");
}

std::vector<std::string> unpinned_images(const TaskSettings& settings, const ImagePins& pins) {
  std::set<std::string> names{settings.image};
  for (const TaskContainer& container : settings.containers) names.insert(container.image);
  std::erase_if(names, [&](const std::string& name) {
    return name.empty() || name.find("@sha256:") != name.npos || pins.contains(name);
  });
  return {names.begin(), names.end()};
}

ImagePins kept_images(const TaskSettings& settings, ImagePins pins) {
  for (const std::string& name : unpinned_images(settings, pins)) pins.emplace(name, "");
  return pins;
}

void apply_pins(TaskSettings& settings, const ImagePins& pins,
                const std::vector<AgentFeature>& features) {
  const auto feature = std::ranges::find(features, feature_image_digests, &AgentFeature::name);
  const auto pin = [&](std::string& name) {
    const auto found = pins.find(name);
    if (found == pins.end() || !is_digest(found->second)) return;
    // Agents that do not know the feature accept digests for images of registries.
    const bool is_accepted =
        feature == features.end() ? !is_local_image(name) : feature->missing.empty();
    if (is_accepted) name += "@" + found->second;
  };
  pin(settings.image);
  for (TaskContainer& container : settings.containers) pin(container.image);
}

}  // namespace cluster
