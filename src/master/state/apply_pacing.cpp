// Holds, resumes and throttles active batches, since format 12.
#include <string>
#include <utility>

#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"

namespace cluster {
namespace {

bool is_throttled_by(const PaceJob& command, const StageSpec& stage) {
  return !stage.settings.gang && (command.stage.empty() || stage.name == command.stage);
}

std::string problem_of_pace(const JobRecord* job, const PaceJob& command) {
  if (job == nullptr) return "no such job is known";
  if (job->spec.kind != JobKind::batch) return "this is a service; use `cluster scale`";
  if (is_terminal(job->state)) return "the job has ended; `cluster retry` continues it";
  if (job->state != JobState::active || job->is_stopped) return "the job is stopping";
  if (job->stages.empty()) return "an earlier version began this job; stop and retry it first";
  if (command.action != PaceJob::Action::throttle) return {};
  bool has_gang = false;
  for (const StageSpec& stage : job->spec.stages) {
    if (is_throttled_by(command, stage)) return {};
    has_gang |= command.stage.empty() || stage.name == command.stage;
  }
  return has_gang ? "a gang starts all its tasks together; it can only be held"
                  : "the job has no stage " + command.stage;
}

}  // namespace

void RegistryApply::on(const PaceJob& command) {
  std::string problem = state_.format_ < registry::format_of_batch_changes
                            ? "the masters are being upgraded"
                            : problem_of_pace(state_.find(command.job), command);
  if (!problem.empty()) return refuse({.job = command.job}, std::move(problem));
  const bool throttles = command.action == PaceJob::Action::throttle;
  change_job(command.job, [&](JobRecord& job) {
    if (!throttles) {
      job.is_held = command.action == PaceJob::Action::hold;
      return;
    }
    change(job.spec, [&](JobSpec& spec) {
      for (StageSpec& stage : spec.stages) {
        if (is_throttled_by(command, stage)) stage.settings.running_max = command.running_max;
      }
    });
  });
  if (throttles) tell(Kind::instances_changed, command.job);
  tell(Kind::job_changed, command.job);
}

}  // namespace cluster
