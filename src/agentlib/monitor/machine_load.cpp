#include "agentlib/monitor/machine_load.hpp"

#include <unistd.h>

#include <sstream>
#include <string>

#include "agentlib/limits/machine_watch.hpp"
#include "agentlib/monitor/usage_text.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

MachineLoad machine_load(std::string_view stat, std::string_view meminfo, std::string_view pressure,
                         std::uint64_t ticks_per_second) {
  MachineLoad load{.memory_bytes = number_of(meminfo, "MemTotal:") * 1024,
                   .available_bytes = number_of(meminfo, "MemAvailable:") * 1024,
                   .memory_pressure = memory_pressure(pressure)};
  // "cpu  user nice system idle iowait irq softirq ...", and one line for each processor.
  std::istringstream lines{std::string(stat)};
  std::string name;
  std::uint64_t user = 0, nice = 0, system = 0, idle = 0, disk = 0, irq = 0, softirq = 0;
  lines >> name >> user >> nice >> system >> idle >> disk >> irq >> softirq;
  load.busy = std::chrono::microseconds(static_cast<std::int64_t>(
      (user + nice + system + irq + softirq) * 1'000'000 / ticks_per_second));
  for (std::string line; std::getline(lines, line);) load.cpus += line.starts_with("cpu") ? 1 : 0;
  return load;
}

MachineLoad read_machine_load() {
  return machine_load(read_file("/proc/stat").value_or(""), read_file("/proc/meminfo").value_or(""),
                      read_file("/proc/pressure/memory").value_or(""),
                      static_cast<std::uint64_t>(::sysconf(_SC_CLK_TCK)));
}

}  // namespace cluster::agentlib
