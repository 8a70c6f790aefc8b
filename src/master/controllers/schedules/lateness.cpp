#include "master/controllers/schedules/lateness.hpp"

#include <algorithm>
#include <chrono>

#include "api/calendar/times.hpp"
#include "api/model/trouble_events.hpp"
#include "api/rules/schedule_health.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::schedules {

void Lateness::skip(WallTime time, const SkipCause& cause) {
  record_.message = "no run at " + iso_time(time) + ": " + cause.text;
  note(trouble::schedule_skipped, cause.reason, time, record_.message);
  record_.skipped = health_of(record_, state_.jobs()).skipped + 1;
  record_.skipped_at = now_;
}

void Lateness::replace(const JobRecord& run, std::uint64_t earlier) {
  const std::string& id = run.spec.id.value();
  const std::string message = "run " + id + " was replaced before its end";
  if (events_.empty()) record_.message = message;  // A time without a run matters more.
  note(trouble::schedule_skipped, "replaced", time_of_run(record_.name, id).value_or(now_),
       message);
  record_.skipped = earlier + 1;
  record_.skipped_at = now_;
}

void Lateness::delay(WallTime time) {
  note(trouble::schedule_delayed, "overlap", time,
       "the run of " + iso_time(time) + " waits for the end of the one before it");
}

void Lateness::overlap(WallTime time) {
  ScheduleRecord begun = record_;
  begun.waiting.clear();
  const std::string problem = health_of(begun, state_.jobs()).problem;
  if (!problem.empty()) note(trouble::schedule_delayed, "overlap", time, problem);
}

void Lateness::note(const char* kind, const char* reason, WallTime time,
                    const std::string& message) {
  const std::string run = going_on_.empty() ? run_id(record_.name, time) : going_on_.front();
  // The record may have forgotten a run that was retried since.
  if (!going_on_.empty() && std::ranges::count(record_.runs, run) == 0)
    record_.runs.insert(record_.runs.begin(), run);
  events_.push_back(
      {.at = now_,
       .kind = kind,
       .reason = reason,
       .message = message,
       .role = events_.empty() ? registry::object_of(record_).role : events_.front().role,
       .job = run,
       .job_name = record_.name});
}

Metrics lateness_metrics(const ClusterState& state) {
  Metrics successes, overdue;
  for (const auto& record : documents::schedules.all(state)) {
    const ScheduleHealth health = health_of(*record, state.jobs());
    const std::string label = "{schedule=\"" + record->name + "\"}";
    const std::chrono::duration<double> success = health.succeeded_at.time_since_epoch();
    successes.push_back({.name = "cluster_schedule_last_success_timestamp_seconds" + label,
                         .help = "When a run of the schedule last succeeded; 0 if none is known.",
                         .kind = Metric::Kind::gauge,
                         .value = success.count()});
    overdue.push_back({.name = "cluster_schedule_overdue_times" + label,
                       .help = "Times in a row whose runs were skipped, or are delayed.",
                       .kind = Metric::Kind::gauge,
                       .value = static_cast<double>(health.overdue)});
  }
  successes.insert(successes.end(), overdue.begin(), overdue.end());
  return successes;
}

}  // namespace cluster::schedules
