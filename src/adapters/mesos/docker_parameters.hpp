// Classifies the options of `docker run` in Mesos' DockerInfo and in Marathon's apps.
#pragma once

#include <algorithm>
#include <array>
#include <ranges>
#include <string_view>

namespace cluster::mesos {

// True for options without which the container works as well, because the agent names it, limits it
// by the task's resources, reaps its processes and stores its output.
inline bool is_optional_docker_parameter(std::string_view key) {
  constexpr auto keys = std::to_array<std::string_view>(
      {"label", "name", "rm", "init", "cpu-period", "cpu-quota", "cpu-shares", "memory-swap",
       "memory-swappiness", "memory-reservation", "oom-kill-disable", "oom-score-adj",
       "storage-opt", "log-driver", "log-opt"});
  return std::ranges::find(keys, key) != keys.end();
}

}  // namespace cluster::mesos
