// An entry of `TaskSettings::devices`: "SOURCE[:TARGET][:rwm]".
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace cluster {

struct DeviceSetting {
  std::string source{};  // A device below /dev, or a directory of devices.
  std::string target{};
  bool may_read = true;
  bool may_write = true;
};

// Returns none if the text is malformed.
std::optional<DeviceSetting> parse_device_setting(std::string_view text);

}  // namespace cluster
