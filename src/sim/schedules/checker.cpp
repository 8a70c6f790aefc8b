#include "sim/schedules/checker.hpp"

#include <algorithm>
#include <utility>

#include "api/wire/spec_codec.hpp"
#include "base/text/base64.hpp"
#include "sim/schedules/calendar.hpp"

namespace cluster::sim {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

// If its clock was set back by less, a leader waits until it shows the latest time again.
constexpr hours clock_error_kept(1);
constexpr minutes missed_after(1);
constexpr std::size_t waiting_max = 100;
// While nothing fails, a change is committed within this time.
constexpr seconds commit_max(15);
// A new leader may have to deal with what was due before.
constexpr minutes catch_up_max(5);
// A run that is replaced has ended by then.
constexpr minutes replacement_max(10);

// "report.20260131T020000Z"
JobId run_of(const std::string& schedule, WallTime time) {
  std::string text = time_text(time);
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return JobId(schedule + "." + text);
}

bool has_time(const std::vector<WallTime>& times, WallTime time) {
  return std::ranges::find(times, time) != times.end();
}

bool is_changed_by_operator(const ScheduleRecord& before, const ScheduleRecord& after) {
  return after.changed_at != before.changed_at || after.is_paused != before.is_paused ||
         after.settings != before.settings || after.job != before.job;
}

// Says what differs between a run and its schedule's batch.
std::string problem_of_copy(const ScheduleRecord& schedule, const JobSpec& run, WallTime time) {
  const auto bytes = from_base64(schedule.job);
  const auto batch = wire::decode_job_spec(bytes ? *bytes : "");
  if (!batch) return "has no batch: " + batch.error().context;
  if (run.stages.size() != batch->stages.size()) return "has a run with other stages";
  for (std::size_t i = 0; i < run.stages.size(); ++i) {
    const Command& command = run.stages[i].command;
    const auto shown = command.environment.find("CLUSTER_SCHEDULED_AT");
    if (shown == command.environment.end() || shown->second != time_text(time)) {
      return "has a run of " + time_text(time) + " that does not know its time";
    }
    if (command.argv == batch->stages[i].command.argv) continue;
    return "has a run of " + time_text(time) + " with another command";
  }
  return {};
}

}  // namespace

void ScheduleChecker::on_entry(Position at, const std::vector<ClusterEvent>& events,
                               const ClusterState& state, WallTime now) {
  if (at <= newest_) return;
  newest_ = at;
  std::vector<const JobRecord*> begun;
  std::optional<std::string> changed;
  for (const ClusterEvent& event : events) {
    using Kind = ClusterEvent::Kind;
    if (event.kind == Kind::document_changed) changed = schedule_of_document(event.document);
    if (event.kind == Kind::job_changed) on_job(event.job, state);
    if (event.kind != Kind::job_submitted) continue;
    const JobRecord* job = state.find(event.job);
    if (job->retried_at != WallTime{}) {  // It is an earlier run.
      on_job(event.job, state);
      continue;
    }
    if (!begun_.insert(event.job).second) {
      tasks_.violated("job " + event.job.value() + " was submitted twice");
    }
    begun.push_back(job);
  }
  if (!changed) return;
  const DocumentRecord* document = state.documents().get(document_of_schedule(*changed));
  if (document == nullptr) {
    schedules_.erase(*changed);
    return;
  }
  auto record = parse_schedule_record(document->value.view());
  if (!record) return violated(*changed, "cannot be read: " + record.error().context);
  const auto [known, is_new] = schedules_.try_emplace(*changed);
  if (is_new) {
    known->second.calm_after = record->last;
    known->second.record = *std::move(record);
    // Retried runs of a removed schedule with this name count as going on.
    for (const auto& [id, job] : state.jobs()) {
      if (job.retried_at != WallTime{}) on_job(id, state);
    }
    return;
  }
  on_record(known->second, *record, begun, now);
  // If the clock was set back, a time may be due whose run a removed schedule of this name began.
  for (const std::string& run : record->runs) on_job(JobId(run), state);
}

void ScheduleChecker::on_job(const JobId& id, const ClusterState& state) {
  const JobRecord* job = state.find(id);
  if (job == nullptr) begun_.erase(id);
  const std::string& text = id.value();
  const auto known = schedules_.find(text.substr(0, std::min(text.rfind('.'), text.size())));
  if (known == schedules_.end()) return;
  Schedule& schedule = known->second;
  if (schedule.cleaning.erase(id) > 0) schedule.cleaned_at = world_.now();
  if (job != nullptr && job->is_stopped && job->state == JobState::active)
    schedule.cleaning[id] = std::ranges::max(job->stages, {}, &StageRecord::ended_at).ended_at;
  if (job == nullptr || is_terminal(job->state)) {
    const bool has_ended = schedule.runs.erase(id) + schedule.retried.erase(id) > 0;
    if (has_ended) schedule.idle_since = world_.now();
  } else if (!schedule.runs.contains(id)) {
    schedule.retried.insert(id);
    schedule.was_busy = true;
  }
}

void ScheduleChecker::on_record(Schedule& schedule, const ScheduleRecord& after,
                                const std::vector<const JobRecord*>& begun, WallTime now) {
  const ScheduleRecord before = std::exchange(schedule.record, after);
  const bool has_same_progress = after.last == before.last && after.waiting == before.waiting;
  if (is_changed_by_operator(before, after)) {
    schedule.calm_after = after.last;
    const bool has_same_times = after.settings.times == before.settings.times &&
                                after.settings.time_zone == before.settings.time_zone &&
                                after.is_paused == before.is_paused;
    if (!begun.empty()) violated(after.name, "has a run because an operator changed it");
    if (has_same_times && !has_same_progress) {
      violated(after.name, "lost a run when it was submitted again");
    }
  } else if (has_same_progress && after.message == before.message) {  // Operators begin runs.
    for (const JobRecord* job : begun) {
      WallTime time = std::chrono::floor<seconds>(job->submitted_at);
      // An id names a second, in which another run may have begun and ended.
      const auto is_taken = [&](const JobId& id) {
        return id != job->spec.id && begun_.contains(id) && !schedule.runs.contains(id);
      };
      while (is_taken(run_of(after.name, time))) time += seconds(1);
      std::string problem = problem_of_copy(after, job->spec, time);
      if (job->spec.id != run_of(after.name, time)) problem = "has a run with a wrong id";
      if (!requested_.contains(job->spec.id)) {
        problem = "began " + job->spec.id.value() + " and did not note that its time is over";
      }
      if (!problem.empty()) violated(after.name, problem);
    }
  } else {
    on_times(schedule, before, begun, now);
  }
  for (const JobRecord* job : begun) schedule.runs.insert(job->spec.id);
  schedule.was_busy = !schedule.runs.empty() || !schedule.retried.empty();
}

void ScheduleChecker::on_times(const Schedule& schedule, const ScheduleRecord& before,
                               const std::vector<const JobRecord*>& begun, WallTime now) {
  const ScheduleRecord& after = schedule.record;
  Change change{.before = before, .begun = begun};
  const bool is_set_back = after.last < before.last;
  if (is_set_back) {
    coverage_.count("a schedule went back with its leader's clock");
    if (before.last - after.last <= clock_error_kept) violated(after.name, "went back");
  }
  // A run that has waited for a time in the future is due again then.
  change.due = before.waiting;
  std::erase_if(change.due, [&](WallTime time) { return is_set_back && time > after.last; });
  change.passed = times_between(after.settings, before.last, after.last);
  change.due.insert(change.due.end(), change.passed.begin(), change.passed.end());
  for (const WallTime time : after.waiting) {
    if (!has_time(change.due, time)) {
      violated(after.name, "waits for " + time_text(time) + ", which is not due");
    }
  }
  for (const JobRecord* job : begun) {
    const std::string problem = problem_of_run(schedule, change, *job);
    if (!problem.empty()) violated(after.name, problem);
    coverage_.count("a run began");
  }
  std::string problem = problem_of_gaps(schedule, change);
  if (problem.empty() && calm_since_) problem = problem_of_calm(schedule, change, now);
  if (!problem.empty()) {
    violated(after.name, problem + "; it was " + to_json(before) + " and is " + to_json(after));
  }
}

std::string ScheduleChecker::problem_of_run(const Schedule& schedule, const Change& change,
                                            const JobRecord& job) const {
  const ScheduleRecord& record = schedule.record;
  const auto found = std::ranges::find_if(change.due, [&](WallTime time) {
    return run_of(record.name, time) == job.spec.id && !has_time(record.waiting, time);
  });
  if (found == change.due.end()) return "began " + job.spec.id.value() + ", which is not due";
  const WallTime time = *found;
  const RunOverlap overlap = record.settings.overlap;
  if (time - job.submitted_at > clock_error_kept) return "began " + time_text(time) + " too early";
  if (overlap != RunOverlap::allow && !schedule.runs.empty()) {
    return "began " + time_text(time) + " beside " + schedule.runs.begin()->value();
  }
  const bool begins_at_once = overlap == RunOverlap::skip || overlap == RunOverlap::allow;
  if (record.settings.missed == MissedRuns::skip && begins_at_once &&
      has_time(change.passed, time) && job.submitted_at - time > missed_after) {
    return "began " + time_text(time) + ", which was missed";
  }
  return problem_of_copy(record, job.spec, time);
}

// Checks the times that have got no run.
std::string ScheduleChecker::problem_of_gaps(const Schedule& schedule, const Change& change) const {
  const ScheduleRecord& after = schedule.record;
  std::vector<WallTime> without = change.due;
  std::erase_if(without, [&](WallTime time) {
    return has_time(after.waiting, time) || begun_.contains(run_of(after.name, time));
  });
  if (without.empty()) return {};
  const WallTime latest = std::ranges::max(without);
  // It may name a later one that had a run before the clock was set back.
  const bool is_explained = std::ranges::any_of(change.due, [&](WallTime time) {
    const std::string beginning = "no run at " + time_text(time) + ": ";
    return time >= latest && !has_time(after.waiting, time) &&
           after.message.starts_with(beginning) && after.message.size() > beginning.size();
  });
  if (!is_explained) return "does not say why there is no run at " + time_text(latest);
  coverage_.count("no run: " + after.message.substr(after.message.find(": ") + 2));

  const ScheduleSettings& settings = after.settings;
  const bool may_be_busy = schedule.was_busy || !change.before.waiting.empty() ||
                           !after.waiting.empty() || !change.begun.empty();
  if (settings.overlap == RunOverlap::skip && may_be_busy) return {};
  if (settings.missed == MissedRuns::skip) return {};
  if (settings.missed == MissedRuns::all) {
    const bool is_full = after.waiting.size() + 1 >= waiting_max;
    return is_full ? "" : "has no run at " + time_text(latest) + ", although it runs all";
  }
  // Only the latest time is sure to have a run.
  const bool has_later = std::ranges::any_of(change.due, [&](WallTime t) { return t > latest; });
  return has_later ? "" : "has no run at " + time_text(latest) + ", the latest time";
}

std::string ScheduleChecker::problem_of_calm(const Schedule& schedule, const Change& change,
                                             WallTime now) const {
  const ScheduleRecord& after = schedule.record;
  const RunOverlap overlap = after.settings.overlap;
  const bool may_be_busy = !schedule.runs.empty() || !schedule.retried.empty() ||
                           world_.now() - schedule.idle_since < commit_max;
  for (const WallTime time : change.passed) {
    if (time <= *calm_since_ + catch_up_max || time <= schedule.calm_after) continue;
    if (now - time > commit_max) return "was late for " + time_text(time);
    if (has_time(after.waiting, time)) {
      // It follows a run that goes on, or others that wait.
      const bool may_wait = overlap == RunOverlap::wait || overlap == RunOverlap::replace;
      if ((may_wait && may_be_busy) || !change.before.waiting.empty()) continue;
      return "waits for nothing with the run of " + time_text(time);
    }
    if (begun_.contains(run_of(after.name, time))) continue;
    if (overlap == RunOverlap::skip && (may_be_busy || !change.before.waiting.empty())) continue;
    return "has no run at " + time_text(time) + ", although nothing has failed";
  }
  return {};
}

void ScheduleChecker::begin_calm(WallTime now) {
  calm_since_ = now;
  for (auto& [name, schedule] : schedules_) schedule.calm_after = schedule.record.last;
}

std::string ScheduleChecker::check(WallTime now) const {
  for (const auto& [name, schedule] : schedules_) {
    const ScheduleRecord& record = schedule.record;
    if (record.is_paused) continue;
    const auto due = times_between(record.settings, record.last, now - commit_max);
    if (!due.empty()) return "schedule " + name + " forgot " + time_text(due.front());
    if (record.waiting.empty()) continue;
    const WallTime first = record.waiting.front();
    const bool is_idle = schedule.runs.empty() && schedule.retried.empty() &&
                         world_.now() - schedule.idle_since > commit_max;
    // Runs that were missed are not replaced.
    const bool is_replacement = record.settings.overlap == RunOverlap::replace &&
                                record.settings.missed != MissedRuns::all && calm_since_ &&
                                first > *calm_since_ + catch_up_max;
    // The replacement waits for a clean-up, but for no step that has outlasted a whole interval.
    const auto has_time_left = [&](const auto& run) {
      return times_between(record.settings, run.second, now - replacement_max).size() < 2;
    };
    const bool is_late = is_replacement && now - first > replacement_max &&
                         world_.now() - schedule.cleaned_at > replacement_max &&
                         std::ranges::none_of(schedule.cleaning, has_time_left);
    if (is_idle || is_late) {
      return "schedule " + name + " never begins the run of " + time_text(first);
    }
  }
  return {};
}

}  // namespace cluster::sim
