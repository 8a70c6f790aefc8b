#include "master/jobs/round/streak.hpp"

#include <algorithm>

#include "api/model/importance.hpp"
#include "master/jobs/gangs.hpp"

namespace cluster::jobs {
namespace {

constexpr std::size_t streak_max = 64;

}  // namespace

std::uint32_t streak_length(const JobSpec& job, std::size_t stage, const StageProgress& progress,
                            std::size_t agents, const Allocator& allocator) {
  const StageSpec& spec = job.stages[stage];
  if (spec.settings.array.empty() || spec.settings.gang || agents == 0) return 1;
  // Every other agent must be able to get as many tasks, despite `running_max` and quotas.
  std::size_t tasks = spec.instances - std::min<std::size_t>(progress.next_new, spec.instances);
  if (progress.running_max > 0) {
    tasks = std::min<std::size_t>(
        tasks, progress.running_max - std::min(progress.running, progress.running_max));
  }
  tasks = std::min(tasks, streak_max * agents);
  if (tasks < 2 * agents) return 1;
  const auto refusal = allocator.refusal_of(
      {jobs_framework(), AgentId(), gang_resources(spec, tasks), account_of(job, stage)});
  return refusal && !refusal->is_of_agent ? 1 : static_cast<std::uint32_t>(tasks / agents);
}

const AgentRecord* Streak::next(const StageSpec& stage) {
  if (left_ == 0 || choice_.room->is_closed ||
      !has_room_for(stage, choice_.room->free_for(stage))) {
    return nullptr;
  }
  --left_;
  return choice_.agent;
}

}  // namespace cluster::jobs
