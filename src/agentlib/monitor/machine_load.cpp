#include "agentlib/monitor/machine_load.hpp"

#include <string>

#include "agentlib/limits/machine_watch.hpp"
#include "agentlib/monitor/usage_text.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

MachineLoad machine_load(std::string_view stat, std::string_view meminfo,
                         std::string_view pressure) {
  MachineLoad load{.memory_bytes = number_of(meminfo, "MemTotal:") * 1024,
                   .available_bytes = number_of(meminfo, "MemAvailable:") * 1024,
                   .memory_pressure = memory_pressure(pressure)};
  // The first line has the sums, and each processor has another.
  for (auto at = stat.find("\ncpu"); at != stat.npos; at = stat.find("\ncpu", at + 1))
    load.cpus += 1;
  return load;
}

MachineLoad read_machine_load() {
  return machine_load(read_file("/proc/stat").value_or(""), read_file("/proc/meminfo").value_or(""),
                      read_file("/proc/pressure/memory").value_or(""));
}

}  // namespace cluster::agentlib
