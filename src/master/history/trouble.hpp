// Finds the trouble of a job in the event history. `tables` are those of a state or of a view.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/service.hpp"
#include "api/model/trouble_events.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::trouble {

using Rows = std::vector<const EventRecord*>;

// The runs of a schedule share their rows, and therefore their term.
std::string term_of_job(const std::string& job);
std::string term_of_task(const TaskRecord&);
IndexTerms job_terms(const EventRecord&);
IndexTerms crash_loop_terms(const EventRecord&);
inline constexpr TableIndex<EventRecord> events_by_job{"events by job", job_terms};
// Each view builds its own indexes, so lists of services use this small one.
inline constexpr TableIndex<EventRecord> crash_loops_by_job{"crash loops by job", crash_loop_terms};

// True if the event has occurred during the job's life, and not for an earlier job with its id.
bool is_during(const EventRecord&, const JobRecord&);

template <class Tables>
Rows events_of(const Tables& tables, const JobRecord& job) {
  Rows rows = tables.events.lookup(events_by_job, term_of_job(job.spec.id.value()));
  std::erase_if(rows, [&](const EventRecord* row) { return !is_during(*row, job); });
  return rows;
}

// Returns the event of the job's crash loop; null if it has none, or has become stable since.
template <class Tables>
const EventRecord* find_crash_loop(const Tables& tables, const JobRecord& job) {
  const Rows rows = tables.events.lookup(crash_loops_by_job, job.spec.id.value());
  if (rows.empty() || job.state != JobState::active) return nullptr;
  const EventRecord* last = std::ranges::max(rows, {}, &EventRecord::revision);
  return last->first.kind == service_crash_loop && is_during(*last, job) ? last : nullptr;
}

// An agent names a check only when it has failed often enough, and after its grace period.
bool names_failed_check(const TaskStatus&);
// True if a task of a service has ended by its own fault.
bool is_crash(const TaskStatus& end);
// Returns the row of the latest crash, or null.
const EventRecord* last_crash(const Rows&);
bool has_instances_to_run(const JobRecord&);
std::string crash_loop_text(const JobRecord&, const Rows&);

// Describes the crash loop with its last error; empty if there is none.
template <class Tables>
std::string crash_loop_of(const Tables& tables, const JobRecord& job) {
  if (find_crash_loop(tables, job) == nullptr || !has_instances_to_run(job)) return {};
  return crash_loop_text(job, events_of(tables, job));
}
template <class Tables>
std::string crash_loop_of(const Tables& tables, const ServiceRecord& service) {
  for (auto version = service.versions.rbegin(); version != service.versions.rend(); ++version) {
    const JobRecord* job = tables.jobs.get(JobId(version->job));
    std::string text = job == nullptr ? "" : crash_loop_of(tables, *job);
    if (!text.empty()) return text;
  }
  return {};
}

// True if the history may have an event of this kind for the task. Rows name only two tasks, so
// one of another task of its job and agent also counts.
bool may_have_event(const ClusterState&, const TaskRecord&, std::string_view kind);

}  // namespace cluster::trouble
