// The event history, and the causes of the ends of tasks. Both exist since format 10. An event is
// stored by the same entry as the change that it describes, so a failover cannot separate them.
#include <utility>

#include "api/model/task_ends.hpp"
#include "api/model/trouble_events.hpp"
#include "api/model/volume_backups.hpp"
#include "formats/state_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/event_rules.hpp"

namespace cluster {
namespace {

void shorten_event_text(std::string& text, std::size_t size) {
  if (text.size() <= size) return;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0) == 0x80) --size;  // UTF-8
  text.resize(size);
}

// Returns null for an end that is no event.
const char* event_kind_of_end(const ClusterState& state, const TaskRecord& task,
                              const TaskStatus& status) {
  if (status.state == TaskState::finished) {
    const JobRecord* job = task.job && !task.kill_requested ? state.find(task.job->job) : nullptr;
    return job != nullptr && job->spec.kind == JobKind::service ? "task_exited" : nullptr;
  }
  if (status.state == TaskState::killed) {
    const bool is_event =
        task.details->stop->is_event || !task.kill_requested || status.reason == "agent_draining";
    return is_event ? "task_stopped" : nullptr;
  }
  if (status.state == TaskState::lost) return "task_lost";
  return status.reason == "evicted" ? "task_preempted" : "task_failed";
}

}  // namespace

void RegistryApply::record_event(EventFacts event, std::string_view detail) {
  if (!has_format_10()) return;
  if (event.actor.empty()) event.actor = actor_;
  for (std::string* text :
       {&event.reason, &event.message, &event.actor, &event.job_name, &event.hostname}) {
    shorten_event_text(*text, state_.limits_.audit_text_max);
  }
  const std::string signature = registry::event_signature(event, detail);
  const registry::EventPlace place = registry::place_of_event(tables_.events, signature, event);
  if (place.is_widespread) {
    event.agent.clear();
    event.hostname.clear();
  }
  if (place.repeated != nullptr) {
    return change(tables_.events, std::string(place.repeated->key), [&](EventRecord& row) {
      ++row.count;
      row.revision = at_.value();
      if (event.at >= row.last_at) {
        row.last_at = event.at;
        row.last_task = event.task;
      }
      if (event.at < row.first.at) row.first = std::move(event);  // It was reported late.
    });
  }
  const std::uint32_t index = recorded_++;
  insert(tables_.events, EventRecord{.key = registry::event_key(signature, at_, index),
                                     .first = event,
                                     .position = at_.value(),
                                     .index = index,
                                     .last_at = event.at,
                                     .last_task = event.task,
                                     .revision = at_.value()});
  const std::size_t kept = state_.limits_.events_kept;
  while (tables_.events.size() > kept) {
    // Many go at once, because choosing them reads all rows.
    for (const std::string& key : registry::events_to_evict(tables_.events, kept / 20 + 1)) {
      erase(tables_.events, key);
    }
  }
}

void RegistryApply::record_end(const TaskRecord& task, const TaskStatus& status) {
  const char* kind = has_format_10() ? event_kind_of_end(state_, task, status) : nullptr;
  if (kind == nullptr) return;
  EventFacts event = registry::event_about(state_, task, status);
  event.kind = kind;
  if (state_.format() >= registry::format_of_staged_restores && is_stopped_for_volume(status)) {
    event.kind = "task_stopped";
    event.reason = "volume_needed";
  }
  if (status.state == TaskState::killed) event.actor = task.details->stop->actor;
  const std::string exit = status.exit ? exit_sentence(*status.exit) : "";
  if (event.message.empty()) event.message = exit;
  record_event(std::move(event), std::to_string(task.job ? task.job->stage : 0) + exit);
}

void RegistryApply::record_agent(const AgentId& id, const char* kind, WallTime at,
                                 std::string message) {
  EventFacts event = registry::event_about(*state_.find(id));
  event.at = at;
  event.kind = kind;
  event.message = std::move(message);
  record_event(std::move(event));
}

void RegistryApply::record_job(const JobId& id, const char* kind, WallTime at) {
  const JobRecord& job = *state_.find(id);
  // The controller of a service stops old versions that have no instances.
  if (!job.spec.service.empty() && actor_.empty()) return;
  EventFacts event = registry::event_about(job.spec);
  event.at = at;
  event.kind = kind;
  event.message = job.message;
  record_event(std::move(event));
}

void RegistryApply::on(const RecordEvents& command) {
  for (const EventFacts& event : command.events) record_event(event);
  tell(Kind::audit_recorded);
  // The row of a service shows its crash loop.
  for (const EventFacts& event : command.events) {
    if (event.kind == trouble::service_crash_loop || event.kind == trouble::service_stable)
      tell(Kind::audit_recorded, JobId(event.job));
  }
}

void RegistryApply::on(const StopTask& command) {
  const TaskRecord* task = state_.find(command.key);
  const bool is_first = task != nullptr && !task->kill_requested;
  on(KillTask{command.key});
  if (!is_first || events_.back().kind == Kind::refused) return;
  change(tables_.tasks, command.key, [&](TaskRecord& row) {
    StopCause cause = command.cause;
    for (std::string* text : {&cause.reason, &cause.message, &cause.actor}) {
      shorten_event_text(*text, state_.limits_.audit_text_max);
    }
    TaskDetails details = *row.details;
    details.stop = std::move(cause);
    row.details = std::move(details);
  });
}

// The task stays lost, because its job or framework has acted on that.
void RegistryApply::on(const ExplainLoss& command) {
  const TaskRecord* known = registry::find_latest_task(state_, command.key);
  if (known == nullptr || !registry::explains_lost_task(*known, command.report)) {
    return refuse({.task = command.key}, "the task is not lost for an unknown cause");
  }
  record_end(*known, command.report);
  TaskRecord task = *known;
  task.status.exit = command.report.exit;
  task.status.totals = command.report.totals;
  task.status.reason = command.report.reason;
  task.status.message = "it failed while its agent was away";
  if (!command.report.message.empty()) task.status.message += ": " + command.report.message;
  tell(Kind::audit_recorded);
  if (state_.find(command.key) == nullptr) {
    registry::subtract(state_.digest_, registry::history_row_of(*known));
    registry::add(state_.digest_, registry::history_row_of(task));
    return tables_.history.replace(known, std::move(task));
  }
  change(tables_.tasks, command.key, [&](TaskRecord& row) { row.status = task.status; });
  // It was only kept in case that it could be resumed.
  if (command.key.framework == jobs_framework()) to_history(command.key);
}

}  // namespace cluster
