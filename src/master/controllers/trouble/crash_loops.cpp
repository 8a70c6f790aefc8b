#include "master/controllers/trouble/crash_loops.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/reasons/sentences.hpp"
#include "master/history/trouble.hpp"
#include "master/state/event_rules.hpp"

namespace cluster::trouble {
namespace {

constexpr std::uint32_t crashes_of_loop = 3;
constexpr std::chrono::minutes stable_after{10};
// A quick loop ends sooner: after this many of its pauses without a crash.
constexpr int pauses_until_stable = 3;
constexpr std::chrono::minutes stable_after_min{1};

const JobRecord* find_active_service(const ClusterState& state, const JobId& id) {
  const JobRecord* job = state.find(id);
  const bool is_active =
      job != nullptr && job->spec.kind == JobKind::service && job->state == JobState::active;
  return is_active ? job : nullptr;
}

}  // namespace

CrashLoops::CrashLoops(master::ControllerContext& context) : context_(context) {
  const Time now = context.host.now();
  for (const auto& [id, rows] : context.state.events().terms(crash_loops_by_job)) {
    const JobRecord* job = find_active_service(context.state, JobId(id));
    if (job == nullptr) continue;
    jobs_[job->spec.id] = {
        .submitted_at = job->submitted_at, .crashed_at = now, .stable_at = now + stable_after};
    context.keys.wake(id, now + stable_after);
  }
}

void CrashLoops::on_applied(const std::vector<ClusterEvent>& events) {
  const ClusterState& state = context_.state;
  std::set<TaskKey> in_history;
  for (const ClusterEvent& event : events) {
    if (event.kind != ClusterEvent::Kind::task_ended || !find_active_service(state, event.job))
      continue;
    if (const TaskRecord* task = state.find(event.task)) {
      on_end(*task);
    } else {
      in_history.insert(event.task);
    }
  }
  if (in_history.empty()) return;
  // This entry has appended them, so they are among the last.
  auto task = state.history().rbegin();
  for (std::size_t left = events.size(); left > 0 && task != state.history().rend();
       --left, ++task) {
    if (in_history.erase(task->key) > 0) on_end(*task);
  }
}

void CrashLoops::on_end(const TaskRecord& task) {
  if (!task.kill_requested && is_crash(task.status))
    on_crash(task, task.status, task.status.message);
}

void CrashLoops::on_report(const TaskKey& key, const TaskStatus& status) {
  if (status.reason != "restarting") return;
  const std::string error = reasons::before_restart(status.message);
  const TaskRecord* task = context_.state.find(key);
  if (task != nullptr && !error.empty()) on_crash(*task, status, error);
}

void CrashLoops::on_crash(const TaskRecord& task, const TaskStatus& status,
                          const std::string& error) {
  const ClusterState& state = context_.state;
  const JobRecord* record = task.job ? find_active_service(state, task.job->job) : nullptr;
  if (record == nullptr) return;
  Job& job = jobs_[record->spec.id];
  if (job.submitted_at != record->submitted_at) job = {.submitted_at = record->submitted_at};
  Instance& instance = job.instances[task.job->index];
  const std::string crash = task.key.task.value() + status.message;
  if (std::exchange(instance.last, crash) == crash) return;
  const Time now = context_.host.now();
  if (now >= instance.crashed_at + stable_after) instance.crashes = 0;
  instance.pause_max = instance.crashes == 0
                           ? Duration()
                           : std::max<Duration>(instance.pause_max, now - instance.crashed_at);
  instance.crashed_at = job.crashed_at = now;
  context_.keys.wake(record->spec.id.value());
  if (++instance.crashes < crashes_of_loop) return;
  const auto quiet = std::clamp<Duration>(pauses_until_stable * instance.pause_max,
                                          stable_after_min, stable_after);
  job.stable_at = std::max<Time>(job.stable_at, now + quiet);
  job.unrecorded = registry::event_about(state, task, status);
  job.unrecorded->kind = service_crash_loop;
  if (!is_terminal(status.state)) job.unrecorded->reason.clear();
  job.unrecorded->message = "instance " + std::to_string(task.job->index) + " has crashed " +
                            std::to_string(instance.crashes) + " times in a row: " + error;
}

void CrashLoops::reconcile(const std::string& key, const master::ControllerTurn& turn) {
  const auto known = jobs_.find(JobId(key));
  if (known == jobs_.end()) return;
  Job& job = known->second;
  const JobRecord* record = find_active_service(context_.state, known->first);
  const bool is_recorded = record != nullptr && find_crash_loop(context_.state.tables(), *record);
  std::optional<EventFacts> event = std::exchange(job.unrecorded, std::nullopt);
  const Time quiet_at = is_recorded ? job.stable_at : job.crashed_at + stable_after;
  if (is_recorded || !event) {
    if (turn.at.now < quiet_at) return context_.keys.wake(key, quiet_at);
    if (!is_recorded) return void(jobs_.erase(known));
    event = registry::event_about(record->spec);
    event->kind = service_stable;
    event->message = "its crash loop has ended";
  }
  event->at = turn.at.wall;
  context_.commit(key, RecordEvents{{*std::move(event)}});
}

}  // namespace cluster::trouble
