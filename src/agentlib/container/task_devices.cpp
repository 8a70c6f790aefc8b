#include "agentlib/container/task_devices.hpp"

#include <filesystem>

namespace cluster::agentlib {
namespace {

void collect_devices(const DeviceSetting& device, std::vector<DeviceSetting>& found) {
  std::error_code error;
  const auto status = std::filesystem::symlink_status(device.source, error);
  if (is_character_file(status) || is_block_file(status)) found.push_back(device);
  if (!is_directory(status)) return;
  for (std::filesystem::directory_iterator at(device.source, error), end; !error && at != end;
       at.increment(error)) {
    DeviceSetting inner = device;
    inner.source = at->path().string();
    inner.target += "/" + at->path().filename().string();
    collect_devices(inner, found);
  }
}

}  // namespace

Result<std::vector<DeviceSetting>> find_devices(const std::vector<std::string>& settings) {
  std::vector<DeviceSetting> found;
  for (const std::string& text : settings) {
    auto device = parse_device_setting(text);
    if (!device) return Error{Errc::invalid_argument, "devices: '" + text + "' is malformed"};
    const std::string named = device->source;
    const std::size_t before = found.size();
    std::error_code error;
    device->source = std::filesystem::canonical(named, error).string();
    if (device->source.starts_with("/dev/")) collect_devices(*device, found);
    if (found.size() == before) {
      return Error{Errc::not_found, "devices: this machine has no device " + named};
    }
  }
  return found;
}

}  // namespace cluster::agentlib
