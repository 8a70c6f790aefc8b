#include "base/task/device_setting.hpp"

#include "base/task/setting_checks.hpp"

namespace cluster {

std::optional<DeviceSetting> parse_device_setting(std::string_view text) {
  DeviceSetting device;
  if (const std::size_t last = text.rfind(':');
      last != text.npos && !text.substr(last).starts_with(":/")) {
    const std::string_view access = text.substr(last + 1);
    if (access.empty() || !rules::consists_of(access, "rwm")) return std::nullopt;
    device.may_read = access.find('r') != access.npos;
    device.may_write = access.find('w') != access.npos;
    text = text.substr(0, last);
  }
  // Names in /dev/disk/by-path contain colons.
  const std::size_t colon = text.find(":/");
  device.source = text.substr(0, colon);
  device.target = colon == text.npos ? text : text.substr(colon + 1);
  if (!device.source.starts_with("/dev/") || rules::has_step_up(device.source) ||
      rules::has_step_up(device.target) || device.target == "/") {
    return std::nullopt;
  }
  return device;
}

}  // namespace cluster
