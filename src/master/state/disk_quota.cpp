#include "master/state/disk_quota.hpp"

#include <algorithm>
#include <cstddef>

#include "base/reasons/reasons.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/task_needs.hpp"
#include "master/state/task_secrets.hpp"

namespace cluster::registry {
namespace {

bool writes_local_volume(const TaskSettings& settings) {
  return std::ranges::any_of(settings.volumes, [](const VolumeMount& volume) {
    return volume.kind == VolumeKind::persistent && !volume.read_only && !is_external(volume);
  });
}

bool awaits_restart_after_failure(const JobRecord& job) {
  bool awaits = false;
  for (const JobTasks& tasks : job.tasks) {
    tasks.for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
      awaits |= task.failures > 0 && task.state == JobTask::State::waiting && is_wanted(task);
    });
  }
  return awaits;
}

}  // namespace

reasons::Statement launch_obstacle(const ClusterState& state, const JobRecord& job,
                                   const StageSpec& stage) {
  const TaskSettings& settings = stage.settings;
  if (std::string missing = missing_secret(state, settings); !missing.empty())
    return reasons::secret_missing.of(std::move(missing));
  const std::string role = role_over_disk_limit(state.tables(), settings.role);
  if (role.empty() || !awaits_restart_after_failure(job)) return {};
  return reasons::quota_exceeded.of(disk_excess_text(role)).with("role", role);
}

void restrict_over_disk_limit(const ClusterState& state, const JobSpec& job, const StageSpec& stage,
                              TaskSettings& task) {
  // A container of the Docker API may run for long, and the restriction would outlast its cause.
  if (job.kind != JobKind::batch || !writes_local_volume(task) ||
      std::ranges::any_of(task.volumes, is_root_volume) ||
      role_over_disk_limit(state.tables(), stage.settings.role).empty())
    return;
  constexpr std::uint64_t size_max = 1 << 20;
  ProcessLimit& limit =
      task.limits.try_emplace("fsize", ProcessLimit{size_max, size_max}).first->second;
  limit = {std::min(limit.soft, size_max), std::min(limit.hard, size_max)};
}

std::string disk_excess_text(const std::string& role) {
  return "role " + role + " is over its disk limit";
}

}  // namespace cluster::registry
