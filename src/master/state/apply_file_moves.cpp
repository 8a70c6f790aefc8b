// Records that outputs and the logs of failures have moved to another agent, or were downloaded.
#include <utility>

#include "api/model/format.hpp"
#include "api/model/job_task_ids.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/file_holders.hpp"

namespace cluster {

void RegistryApply::on(const MoveJobFiles& command) {
  if (state_.format_ < registry::format_of_job_file_moves)
    return refuse({.agent = command.to}, "the state's format is too old for this command");
  // A drained agent without files may be shut down at any moment, but is better than a gone one.
  const AgentRecord* source = state_.find(command.from);
  const bool is_last_copy = source != nullptr && source->state == AgentRecord::State::gone;
  const AgentRecord* target = state_.find(command.to);
  if (target == nullptr || (!is_last_copy && !registry::takes_job_files(*target)))
    return refuse({.agent = command.to}, "the agent takes no files any more");
  const auto moved = [&](auto files) {
    constexpr std::size_t earlier_max = 4;
    files.earlier.insert(files.earlier.begin(), std::exchange(files.agent, command.to));
    std::erase_if(files.earlier, [&](const AgentId& id) {
      return id == command.to || !registry::may_hold_files(state_.find(id));
    });
    if (files.earlier.size() > earlier_max) files.earlier.pop_back();
    return files;
  };
  for (const TaskId& task : command.tasks) {
    JobRecord* job = tables_.jobs.change(job_of_task_id(task.value()));
    if (job == nullptr) continue;
    for (FailedAttempt& failure : job->failures) {
      if (failure.task == task && failure.agent == command.from)
        change(*job, [&](JobRecord&) { failure = moved(failure); });
    }
    const auto ref = parse_task_id(job->spec, task.value());
    if (!ref) continue;
    const JobTask& known = job->tasks[ref->stage][ref->index];
    if (known.attempt != ref->attempt || known.output->agent != command.from) continue;
    change_instance(*job, ref->stage, ref->index,
                    [&](JobTask& instance) { instance.output = moved(*instance.output); });
  }
  tell(Kind::agent_changed, command.to);
}

void RegistryApply::on(const NoteDownload& command) {
  const JobRecord* job = state_.find(command.job);
  if (state_.format_ < registry::format_of_safe_defaults)
    return refuse({.job = command.job}, "the masters are being upgraded");
  if (job == nullptr) return refuse({.job = command.job}, "no such job is known");
  for (const DownloadedStage& one : command.stages) {
    if (one.stage >= job->stages.size() || job->stages[one.stage].outcome != Outcome::succeeded ||
        job->stages[one.stage].ended_at != one.ended_at)
      return refuse({.job = command.job}, "the job has other outputs by now");
  }
  for (const DownloadedStage& one : command.stages)
    change_stage(command.job, one.stage, [](StageRecord& stage) { stage.is_downloaded = true; });
  tell(Kind::job_changed, command.job);
}

}  // namespace cluster
