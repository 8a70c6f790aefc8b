#include "agentlib/limits/process_budget.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

std::uint64_t share_processes(const std::string& root, const TaskLimits& limits,
                              const std::string& kernel_settings) {
  constexpr std::uint64_t linux_max = 4 << 20;  // The kernel refuses a higher limit.
  std::uint64_t available = linux_max;
  const auto lower_by = [&](const std::string& file) {
    const auto text = read_file(file);
    const std::uint64_t number = text ? std::strtoull(text->c_str(), nullptr, 10) : 0;
    if (number > 0) available = std::min(available, number);
    return text.has_value();
  };
  lower_by(kernel_settings + "/pid_max");
  lower_by(kernel_settings + "/threads-max");
  // A container or a user's slice may have fewer than the machine.
  const std::filesystem::path common = std::filesystem::path(root).parent_path();
  std::filesystem::path group = common.parent_path();
  while (group.has_relative_path() && lower_by(group / "pids.max")) group = group.parent_path();

  const std::uint64_t budget = available - available / 8;
  write_control(common, "pids.max", std::to_string(budget));
  if (!limits.is_confined || limits.processes_max > linux_max) return limits.processes_max;
  return std::min<std::uint64_t>(limits.processes_max, (budget + 3) / 4);
}

}  // namespace cluster::agentlib
