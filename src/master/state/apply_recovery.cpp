// Corrects jobs when the masters turn out to be wrong: lost tasks return, or the state was restored
// from a backup. Both exist since format 10 (docs/operations/partitions.md).
#include <algorithm>
#include <utility>

#include "api/model/service.hpp"
#include "api/model/service_volumes.hpp"
#include "api/model/task_ends.hpp"
#include "api/model/volume_backups.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/event_rules.hpp"
#include "master/state/resumption.hpp"

namespace cluster {
namespace {

constexpr const char* restored_log_document = "masters/restored-log";
// After a restore, at least so many attempts are skipped.
constexpr std::uint32_t attempts_skipped = 1000;

// Returns the records of the deployed services' volumes, marked as unconfirmed. They keep their
// revisions, by which the leader recognizes the moves of the backup.
std::vector<DocumentRecord> unconfirmed_volume_records(const ClusterState& state) {
  std::vector<DocumentRecord> records;
  if (state.format() < registry::format_of_backup_states) return records;
  for (const auto& stored : documents::volumes.all(state)) {
    if (stored.is_foreign() || !documents::services.find(state, stored.key()).exists()) continue;
    ServiceVolumes volumes = *stored;
    for (VolumeHome& home : volumes.homes) {
      if (home.csi.driver.empty())
        home.forgotten_max = highest_generation(home) + registry::generations_skipped;
    }
    records.push_back({.name = document_of_volumes(stored.key()),
                       .value = Bytes(to_json(volumes)),
                       .revision = stored.revision()});
  }
  return records;
}

}  // namespace

std::uint64_t registry::restored_at(const ClusterState& state) {
  const DocumentRecord* document = state.documents().get(restored_log_document);
  return document == nullptr ? 0 : document->revision;
}

bool registry::is_missing_since_restore(const ClusterState& state, const AgentRecord& agent) {
  const DocumentRecord* document = state.documents().get(restored_log_document);
  return document != nullptr && agent.state != AgentRecord::State::gone &&
         document->value.view() != std::to_string(agent.holder.log.value());
}

bool registry::is_resumable(const ClusterState& state, const TaskRecord& task) {
  if (task.status.state != TaskState::lost || task.status.reason != reason_agent_lost ||
      task.key.framework != jobs_framework() || !task.job || task.kill_requested ||
      state.format() < format_of_resumption) {
    return false;
  }
  using Service = AgentRecord::Service;
  const AgentRecord* agent = state.find(task.agent);
  if (agent == nullptr || agent->state != AgentRecord::State::unreachable ||
      agent->service == Service::draining || agent->service == Service::drained) {
    return false;
  }
  const JobRef& ref = *task.job;
  const JobRecord* job = state.find(ref.job);
  // Another job may have the id by now.
  if (job == nullptr || job->state != JobState::active || ref.stage >= job->tasks.size() ||
      ref.index >= job->tasks[ref.stage].size() || is_batch_gang(*job, ref.stage)) {
    return false;
  }
  const bool is_open =
      job->stages.empty() || job->stages[ref.stage].outcome == StageRecord::Outcome::open;
  const JobTask& instance = job->tasks[ref.stage][ref.index];
  // A retry resets `lost_runs`, and may give the task other inputs.
  return is_open && is_wanted(instance) && instance.state == JobTask::State::waiting &&
         instance.task == task.key.task && instance.lost_runs > 0 && instance.losses > 0 &&
         !instance.is_outdated;
}

void RegistryApply::on(const ResumeTasks& command) {
  for (const TaskId& id : command.tasks) {
    const TaskKey key{jobs_framework(), id};
    const TaskRecord* known = state_.find(key);
    if (known == nullptr || known->agent != command.agent) continue;
    if (!registry::is_resumable(state_, *known)) continue;
    const JobRef ref = *known->job;
    JobRecord& job = row_to_change(tables_.jobs, ref.job);
    const std::uint32_t most = job.spec.stages[ref.stage].settings.running_max;
    const bool is_full = most > 0 && !job.stages.empty() &&
                         state_.job_counts_[ref.job].stages[ref.stage].launched >= most;
    if (is_full) continue;

    TaskRecord& task = row_to_change(tables_.tasks, key);
    change(task, [](TaskRecord& row) {
      row.status = {.task = row.key.task,
                    .state = TaskState::staging,
                    .agent = row.agent,
                    .at = row.launched_at};
    });
    const std::size_t reopened = state_.ended_tasks_.erase(key);
    CLUSTER_CHECK(reopened == 1, "a lost task is among the ended ones", id);
    Account account = account_of(state_, task);
    state_.tasks_of_agents_.hold(state_.tasks_of_agents_.at(task.agent), task.key.framework,
                                 task.resources, account);
    change_instance(job, ref.stage, ref.index, [](JobTask& instance) {
      --instance.losses;
      --instance.lost_runs;
    });
    tell(Kind::task_launched, task, std::move(account));
    events_.back().message = launch_is_resumed;
    EventFacts event = registry::event_about(state_, task, {.at = command.at});
    event.kind = "task_resumed";
    record_event(std::move(event));
    instance_launched(ref, task);
  }
  if (events_.empty()) refuse({.agent = command.agent}, "none of these tasks can be resumed");
}

// A restored log has a new id. The attempts that followed the backup are unknown, and agents have
// their output or still run them, so their numbers are skipped. So are later generations of
// volumes.
void RegistryApply::skip_attempts_if_restored(ClusterUid log) {
  if (state_.format_ < registry::format_of_resumption || log == state_.cluster_) return;
  const std::string name = restored_log_document;
  const std::string value = std::to_string(log.value());
  if (const DocumentRecord* known = tables_.documents.get(name)) {
    if (known->value.view() == value) return;
    erase(tables_.documents, name);
  }
  insert(tables_.documents,
         DocumentRecord{.name = name, .value = Bytes(ByteView(value)), .revision = at_.value()});
  for (DocumentRecord& record : unconfirmed_volume_records(state_)) {
    erase(tables_.documents, record.name);
    insert(tables_.documents, std::move(record));
  }
  std::vector<JobId> jobs;
  for (const auto& [id, job] : tables_.jobs) jobs.push_back(id);
  for (const JobId& id : jobs) {
    change(tables_.jobs, id, [](JobRecord& job) {
      std::uint32_t last = job.attempt_base;
      for (const JobTasks& stage : job.tasks) {
        stage.for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
          last = std::max(last, task.attempt);
        });
      }
      job.attempt_base = last + attempts_skipped;
    });
  }
}

// Restored masters use the numbers of versions again, and agents may still have those tasks.
void RegistryApply::skip_attempts_of_version(const JobId& id) {
  if (registry::restored_at(state_) == 0) return;
  change(tables_.jobs, id, [](JobRecord& job) { job.attempt_base = attempts_skipped; });
}

}  // namespace cluster
