#include "master/history/trouble.hpp"

#include "api/model/restart_policy.hpp"
#include "base/reasons/sentences.hpp"
#include "master/state/ended_jobs.hpp"

namespace cluster::trouble {
namespace {

bool is_fault_of_machine(const std::string& reason) {
  return reason == "evicted" || reason == "machine_memory" || reason == "machine_restarted";
}

// Empty if the event is no crash.
std::string error_of_crash(const EventFacts& event) {
  if (event.kind == "task_restarted") return reasons::before_restart(event.message);
  const bool is_end = event.kind == "task_failed" || event.kind == "task_exited";
  return is_end && !is_fault_of_machine(event.reason) ? event.message : "";
}

}  // namespace

std::string term_of_job(const std::string& job) {
  const std::string schedule = schedule_of_run_id(job);
  return schedule.empty() ? job : "schedule " + schedule;
}

std::string term_of_task(const TaskRecord& task) {
  return task.job ? term_of_job(task.job->job.value()) : "framework " + task.key.framework.value();
}

IndexTerms job_terms(const EventRecord& row) {
  if (!row.first.job.empty()) return {term_of_job(row.first.job)};
  return row.first.framework.empty() ? IndexTerms()
                                     : IndexTerms{"framework " + row.first.framework};
}

IndexTerms crash_loop_terms(const EventRecord& row) {
  const bool is_of_loop = row.first.kind == service_crash_loop || row.first.kind == service_stable;
  return is_of_loop ? IndexTerms{row.first.job} : IndexTerms();
}

bool is_during(const EventRecord& row, const JobRecord& job) {
  if (row.first.role != role_of(job.spec) || row.last_at < job.submitted_at) return false;
  if (row.first.job == job.spec.id.value()) return true;
  return row.last_task.starts_with(job.spec.id.value() + ".");  // A later run of the schedule.
}

bool names_failed_check(const TaskStatus& status) {
  return status.detail().values.contains("check");
}

bool is_crash(const TaskStatus& end) {
  return end.state == TaskState::finished ||
         (end.state == TaskState::failed && !is_fault_of_machine(end.reason));
}

const EventRecord* last_crash(const Rows& rows) {
  const EventRecord* last = nullptr;
  for (const EventRecord* row : rows) {
    const bool is_later = last == nullptr || last->revision < row->revision;
    if (is_later && !error_of_crash(row->first).empty()) last = row;
  }
  return last;
}

bool has_instances_to_run(const JobRecord& job) {
  return std::ranges::any_of(job.tasks.front(), [&](const JobTask& instance) {
    return is_wanted(instance) && effective_state(job.spec, instance) == instance.state;
  });
}

std::string crash_loop_text(const JobRecord& job, const Rows& rows) {
  std::string text =
      job.spec.service.empty() ? "it" : "version " + std::to_string(job.spec.version);
  text += " is in a crash loop";
  const EventRecord* last = last_crash(rows);
  return last == nullptr ? text : text + "; the last error: " + error_of_crash(last->first);
}

bool may_have_event(const ClusterState& state, const TaskRecord& task, std::string_view kind) {
  const Rows rows = state.events().lookup(events_by_job, term_of_task(task));
  return std::ranges::any_of(rows, [&](const EventRecord* row) {
    return row->first.kind == kind && row->last_at >= task.launched_at &&
           (row->first.agent.empty() || row->first.agent == task.agent.value());
  });
}

}  // namespace cluster::trouble
