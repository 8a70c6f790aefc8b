// How busy the machine is as a whole.
#pragma once

#include <cstdint>
#include <string_view>

namespace cluster::agentlib {

struct MachineLoad {
  double cpus = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t available_bytes = 0;  // Programs can still use this much without swapping.
  double memory_pressure = 0;  // The percentage of the last ten seconds in which all waited for it.
  friend bool operator==(const MachineLoad&, const MachineLoad&) = default;
};

// The texts are those of /proc/stat, /proc/meminfo and /proc/pressure/memory.
MachineLoad machine_load(std::string_view stat, std::string_view meminfo,
                         std::string_view pressure);
MachineLoad read_machine_load();

}  // namespace cluster::agentlib
