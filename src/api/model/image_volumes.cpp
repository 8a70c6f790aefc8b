#include "api/model/image_volumes.hpp"

#include <algorithm>

#include "api/model/colocation.hpp"

namespace cluster {
namespace {

constexpr std::string_view image_volumes_prefix = "the image needs volumes at: ";

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

// The root directory becomes the empty text.
std::string normalized_target(std::string_view path) {
  std::string result;
  while (!path.empty()) {
    const std::string_view part = take_until(path, '/');
    if (part.empty() || part == ".") continue;
    if (part != "..") {
      result.append("/").append(part);
    } else if (!result.empty()) {
      result.resize(result.rfind('/'));
    }
  }
  return result;
}

bool replaces_image_volume(const VolumeMount& mount, const std::string& path) {
  if (!mount.containers.empty() && std::ranges::count(mount.containers, ".") == 0) return false;
  return mount.kind == VolumeKind::tmpfs ? normalized_target(mount.target) == path
                                         : is_mounted_within(path, mount.target);
}

}  // namespace

std::string anonymous_volume(std::string_view service, const std::string& target) {
  return volume_named_after(std::string(service) + ":" + target);
}

bool is_mounted_within(const std::string& path, const std::string& directory) {
  return (normalized_target(path) + "/").starts_with(normalized_target(directory) + "/");
}

std::set<std::string> unmounted_volumes(const std::vector<std::string>& declared,
                                        const TaskSettings& settings) {
  std::set<std::string> paths;
  for (const std::string& given : declared) {
    const std::string path = normalized_target(given);
    bool is_needed = !path.empty() && path.find('\n') == path.npos;
    for (const char* system : {"/proc", "/sys", "/dev", "/sandbox"})
      is_needed = is_needed && !is_mounted_within(path, system);
    for (const VolumeMount& mount : settings.volumes)
      is_needed = is_needed && !replaces_image_volume(mount, path);
    if (is_needed) paths.insert(path);
  }
  return paths;
}

std::string image_volumes_text(const std::set<std::string>& paths) {
  std::string text(image_volumes_prefix);
  for (const std::string& path : paths) text += path + "\n";
  if (!paths.empty()) text.pop_back();
  return text;
}

std::optional<std::vector<std::string>> parse_image_volumes(std::string_view text) {
  if (!text.starts_with(image_volumes_prefix)) return std::nullopt;
  text.remove_prefix(image_volumes_prefix.size());
  std::vector<std::string> paths;
  while (!text.empty()) paths.emplace_back(take_until(text, '\n'));
  return paths;
}

}  // namespace cluster
