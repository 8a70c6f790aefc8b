#include "master/jobs/long_waits.hpp"

#include <optional>
#include <utility>

namespace cluster::jobs {
namespace {

constexpr std::size_t waits_examined_max = 500;
constexpr std::size_t waits_taken_max = 3;  // The reason of each may need a look at all agents.

std::optional<std::size_t> stage_without_room(const JobProgress& job, JobKind kind) {
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const bool progresses = kind == JobKind::batch && job.stages[i].running > 0;
    if (!progresses && JobInstances::launchable(job, job.stages[i]) > 0) return i;
  }
  return std::nullopt;
}

}  // namespace

std::vector<StageKey> LongWaits::take(const JobInstances& instances, Time now) {
  std::vector<StageKey> taken;
  auto next = instances.unplaced().upper_bound(examined_);
  for (std::size_t i = 0; i < waits_examined_max && taken.size() < waits_taken_max; ++i, ++next) {
    // The jobs between two that wait have found their places.
    if (next == instances.unplaced().end()) {
      waits_.erase(waits_.upper_bound(std::exchange(examined_, {})), waits_.end());
      break;
    }
    waits_.erase(waits_.upper_bound(std::exchange(examined_, *next)), waits_.lower_bound(*next));
    const JobProgress& job = instances.jobs().at(*next);
    const auto stage = stage_without_room(job, instances.record(*next).spec.kind);
    if (!stage) {
      waits_.erase(*next);
      continue;
    }
    const Wait fresh{.since = now, .left = job.stages[*stage].left};
    Wait& wait = waits_.try_emplace(*next, fresh).first->second;
    if (wait.left != fresh.left) wait = fresh;
    if (now >= wait.since + threshold && !std::exchange(wait.is_taken, true))
      taken.emplace_back(*next, *stage);
  }
  return taken;
}

}  // namespace cluster::jobs
