// Says how far the stages of jobs are.
#include <algorithm>

#include "api/lists/lists.hpp"

namespace cluster::operators {

StageRecord progress_of(const JobRecord& job, std::size_t stage) {
  if (stage < job.stages.size()) return job.stages[stage];
  const JobCount count = count_tasks(job, stage);
  StageRecord progress;
  using Outcome = StageRecord::Outcome;
  if (job.spec.kind == JobKind::service || stage >= job.tasks.size()) return progress;
  if (count.total > 0 && count.succeeded == count.total) {
    progress.outcome = Outcome::succeeded;
  } else if (count.failed > 0) {
    progress.outcome = Outcome::failed;
  } else if (is_terminal(job.state)) {
    progress.outcome = count.launches > 0 ? Outcome::failed : Outcome::skipped;
  }
  if (progress.outcome == Outcome::open || count.launched > 0) return progress;
  for (const JobTask& task : job.tasks[stage]) {
    progress.ended_at = std::max(progress.ended_at, task.ended_at);
  }
  return progress;
}

}  // namespace cluster::operators
