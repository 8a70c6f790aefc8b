// Launches and ends of many tasks in one entry, and the specs that such tasks share.
#include <algorithm>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "base/bytes/word_patch.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/resumption.hpp"

namespace cluster {
namespace {

constexpr const char* batches_are_too_new = "batches of tasks need format 11 of the state";

// Keeps only the last `job_changed` of each job. Observers see the same record in all of them.
void merge_job_changes(std::vector<ClusterEvent>& events) {
  std::set<JobId> changed_later;
  const auto is_repeated = [&](const ClusterEvent& event) {
    return event.kind == ClusterEvent::Kind::job_changed && !changed_later.insert(event.job).second;
  };
  std::vector<bool> is_dropped(events.size());
  for (std::size_t i = events.size(); i-- > 0;) is_dropped[i] = is_repeated(events[i]);
  std::size_t kept = 0;
  for (std::size_t i = 0; i < events.size(); ++i) {
    if (is_dropped[i]) continue;
    if (kept != i) events[kept] = std::move(events[i]);
    ++kept;
  }
  events.resize(kept);
}

}  // namespace

void RegistryApply::on(const LaunchTasks& command) {
  if (state_.format_ < registry::format_of_task_batches) return refuse({}, batches_are_too_new);
  if (command.tasks.empty()) return refuse({}, "the batch has no tasks");
  events_.reserve(2 * command.tasks.size());
  for (const TaskRecord& task : command.tasks) launch(task);
  merge_job_changes(events_);
}

void RegistryApply::on(const EndTasks& command) {
  if (state_.format_ < registry::format_of_task_batches) return refuse({}, batches_are_too_new);
  events_.reserve(command.acknowledged.size() + 2 * command.ends.size());
  for (const TaskKey& key : command.acknowledged) on(AcknowledgeTask{key});
  for (const EndTask& one : command.ends) on(one);
  if (events_.empty()) return refuse({}, "the batch has no tasks");
  merge_job_changes(events_);
  for (ClusterEvent& event : events_) {
    if (event.kind != Kind::task_ended || event.framework != jobs_framework()) continue;
    const TaskRecord* task = state_.find(event.task);
    if (task == nullptr || registry::is_resumable(state_, *task)) continue;
    event.is_acknowledged = true;
    to_acknowledge_.push_back(event.task);
  }
}

bool RegistryApply::acknowledge_ended() {
  events_.reserve(to_acknowledge_.size());
  for (const TaskKey& key : to_acknowledge_) to_history(key);
  return !to_acknowledge_.empty();
}

// Specs of one stage mostly differ in a few words. Those with longer ids or inputs have another
// size, and so another slot.
void RegistryApply::share_spec(ClusterState& state, TaskRecord& row) {
  if (!row.job || !row.spec_patch.empty()) return;
  const std::size_t slot = std::hash<JobId>{}(row.job->job) + row.spec.size() / 8;
  Bytes& recent = state.recent_specs_[slot % state.recent_specs_.size()];
  if (auto patch = make_word_patch(recent.view(), row.spec.view())) {
    row.spec = recent;
    row.spec_patch = *std::move(patch);
  } else {
    recent = row.spec;
  }
}

}  // namespace cluster
