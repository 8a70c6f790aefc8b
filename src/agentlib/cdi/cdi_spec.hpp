// A specification of the Container Device Interface (CDI), in which a vendor says what a container
// needs to use a device.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

struct CdiEdits {
  std::vector<std::string> environment{};  // "NAME=value"
  std::vector<MountPlan> nodes{};          // Device files.
  std::vector<MountPlan> mounts{};
  std::vector<HookPlan> hooks{};
  std::vector<std::uint32_t> groups{};
  friend bool operator==(const CdiEdits&, const CdiEdits&) = default;
};

struct CdiDevice {
  std::string name{};
  CdiEdits edits{};
  friend bool operator==(const CdiDevice&, const CdiDevice&) = default;
};

struct CdiSpec {
  std::string kind{};  // "nvidia.com/gpu"
  std::vector<CdiDevice> devices{};
  CdiEdits edits{};  // They apply with any of the devices.
  friend bool operator==(const CdiSpec&, const CdiSpec&) = default;
};

// Reads YAML or JSON. It refuses edits that the agent cannot apply. Errors begin with "LINE: ".
Result<CdiSpec> parse_cdi_spec(std::string_view text);

}  // namespace cluster::agentlib
