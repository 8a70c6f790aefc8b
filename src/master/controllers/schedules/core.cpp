#include "master/controllers/schedules/core.hpp"

#include <algorithm>
#include <iterator>

#include "master/controllers/schedules/changes.hpp"
#include "master/controllers/schedules/followers.hpp"
#include "master/state/project_gate.hpp"

namespace cluster::schedules {
namespace {

constexpr WallTime never = WallTime::max();

// Returns the name of the schedule whose run this may be.
std::string schedule_of_run(const JobId& job) {
  const std::string& id = job.value();
  return id.substr(0, std::min(id.rfind('.'), id.size()));
}

// Anybody may create a schedule with the name of a removed one, which must not start its followers.
void pause_if_orphaned(const ClusterState& state, ScheduleRecord& record) {
  for (const FollowedSchedule& other : record.followed) {
    if (state.documents().contains(document_of_schedule(other.name))) continue;
    record.is_paused = true;
    record.waiting.clear();
    record.message = "paused, because schedule " + other.name + " was removed";
  }
}

// Returns the latest run if it was stopped while the next one waited to replace it.
const JobRecord* replaced_run_of(const ClusterState& state, const ScheduleRecord& stored) {
  if (stored.settings.overlap != RunOverlap::replace || stored.waiting.empty() ||
      stored.runs.empty())
    return nullptr;
  const JobRecord* run = state.find(JobId(stored.runs.back()));
  return run != nullptr && run->is_stopped ? run : nullptr;
}

}  // namespace

ScheduleCore::ScheduleCore(const ClusterState& state, master::KeyQueue& keys, Logger logger,
                           ScheduleTuning tuning)
    : state_(state), keys_(keys), logger_(std::move(logger)), tuning_(tuning) {
  keys_.limit_held(tuning_.proposals_max);
  for (const DocumentRecord* row : documents::schedules.rows(state)) {
    const std::string name = *documents::schedules.key_of(row->name);
    schedules_.try_emplace(name);
    keys_.wake(name);
  }
}

void ScheduleCore::wake_followers(const std::string& schedule) {
  for (const std::string& follower : followers_of(state_, schedule)) keys_.wake(follower);
}

void ScheduleCore::on(const std::vector<ClusterEvent>& events) {
  using Kind = ClusterEvent::Kind;
  for (const ClusterEvent& event : events) {
    if (event.kind == Kind::document_changed && event.document.starts_with(migration_documents)) {
      for (auto& [name, live] : schedules_) {
        if (registry::is_migration_of(event.document, name)) keys_.wake(name);
      }
    } else if (event.kind == Kind::document_changed) {
      const auto name = schedule_of_document(event.document);
      if (!name) continue;
      Live& live = schedules_[*name];
      const DocumentRecord* document = state_.documents().get(event.document);
      // `on_result` may have dealt with this change already.
      const bool is_known = document != nullptr && document->revision == live.revision;
      if (!is_known) keys_.wake(*name);
      if (document == nullptr) wake_followers(*name);
    } else if (event.kind == Kind::job_changed && !schedules_.empty()) {
      const JobRecord* job = state_.find(event.job);
      if (job != nullptr && job->state == JobState::succeeded)
        wake_followers(schedule_of_run(event.job));
      const auto found = schedules_.find(schedule_of_run(event.job));
      if (found == schedules_.end() || !found->second.is_blocked) continue;
      if (job == nullptr || is_terminal(job->state)) keys_.wake(found->first);
    }
  }
}

void ScheduleCore::on_result(master::Timestamp at, const std::string& schedule,
                             const Result<void>& result) {
  if (!keys_.is_held(schedule)) return;
  keys_.release(schedule);
  Live& live = schedules_.at(schedule);
  const Bytes proposed = std::exchange(live.proposed, {});
  const DocumentRecord* document = state_.documents().get(document_of_schedule(schedule));
  if (result && !proposed.empty() && document != nullptr && document->value == proposed) {
    live.revision = document->revision;
    return;
  }
  keys_.wake(schedule, result ? at.now : at.now + tuning_.refusal_interval);
  // An operator may have changed the record at the same time, which is no problem.
  if (!result) {
    logger_.info("proposal refused", "schedule", schedule, "why", result.error().context);
  }
}

void ScheduleCore::reconcile(const std::string& name, master::Timestamp at,
                             ScheduleEffects& effects) {
  if (state_.documents().contains(document_of_schedule(name))) {
    look(name, schedules_[name], at, effects);
  } else {
    schedules_.erase(name);
  }
}

void ScheduleCore::look(const std::string& name, Live& live, master::Timestamp at,
                        ScheduleEffects& effects) {
  live.is_blocked = false;
  const auto stored = documents::schedules.find(state_, name);
  if (stored.is_foreign()) {
    logger_.warning("schedule left as it is", "schedule", name, "why",
                    stored ? "a newer version manages it; start all masters with it"
                           : stored.result().error().context);
    return;
  }
  if (stored->is_paused) return;
  if (registry::project_gate(state_.tables(), project_of_name(name)) != ProjectGate::open) return;
  const auto times = Times::parse(stored->settings);
  if (!times) {
    // The rules of time zones may be missing on this machine only. They are read once, so the next
    // leader tries again.
    logger_.warning("schedule left as it is", "schedule", name, "why", times.error().context);
    return;
  }

  ScheduleRecord record = *stored;
  const std::vector<std::string> going_on = runs_going_on(state_, record);
  Lateness lateness(state_, record, going_on, at.wall);
  for (const auto& [time, cause] : take_times(record, *times, at.wall, !going_on.empty()))
    leave_out(name, time, cause, lateness);
  pause_if_orphaned(state_, record);
  std::vector<JobSpec> jobs;
  const RunOverlap overlap = record.settings.overlap;
  const std::size_t most = overlap == RunOverlap::allow ? runs_max : 1;
  if (!record.waiting.empty() && going_on.size() < most) {
    const std::uint64_t skipped = record.skipped;
    auto begun = begin_run(state_, record, record.waiting.front());
    if (!begun && begun.error().code != Errc::permission) {
      logger_.error("a run can't begin", "schedule", name, "why", begun.error().context);
      return;
    }
    if (begun) {
      jobs = *std::move(begun);
      ++started_;
      if (const JobRecord* run = replaced_run_of(state_, *stored)) lateness.replace(*run, skipped);
      if (overlap == RunOverlap::allow && record.waiting != stored->waiting)
        lateness.overlap(record.waiting.front());
    } else {
      leave_out(name, record.waiting.front(), {"refused", begun.error().context}, lateness);
    }
    record.waiting.erase(record.waiting.begin());
  } else if (!record.waiting.empty() && record.waiting != stored->waiting &&
             overlap != RunOverlap::replace) {
    lateness.delay(record.waiting.back());
  }
  if (record != *stored) {
    SetDocument command = documents::schedules.write(name, record, stored.revision(), at.wall);
    command.jobs = std::move(jobs);
    command.events = lateness.events();
    command.is_progress = true;
    if (record.waiting.empty()) {
      live.proposed = command.value;
      keys_.set_wall_timer(name, times->next(record.last).value_or(never));
    }
    return propose(name, std::move(command), effects);
  }
  live.is_blocked = !record.waiting.empty();
  // Missed runs that follow each other do not replace each other.
  const bool follows = record.settings.missed == MissedRuns::all && live.is_blocked &&
                       at.wall - record.waiting.front() > tuning_.missed_after;
  if (live.is_blocked && overlap == RunOverlap::replace && !follows) {
    for (const std::string& id : going_on) {
      const JobRecord& replaced = *state_.find(JobId(id));
      if (replaced.state != JobState::active) continue;
      if (replaced.is_stopped) {
        // Each step of its clean-up gets at least one whole interval.
        const WallTime step =
            std::ranges::max(replaced.stages, {}, &StageRecord::ended_at).ended_at;
        if (times->next(step).value_or(never) >= record.waiting.back()) continue;
      }
      return propose(name,
                     StopJob{.job = JobId(id),
                             .reason = "replaced by the next run",
                             .at = at.wall,
                             .skips_cleanup = replaced.is_stopped},
                     effects);
    }
  }
  keys_.set_wall_timer(name, times->next(record.last).value_or(never));
}

SkippedTimes ScheduleCore::take_times(ScheduleRecord& record, const Times& times, WallTime now,
                                      bool goes_on) {
  SkippedTimes left_out;
  for (const WallTime time : take_successes(state_, record)) {
    take_time(record, time, false, goes_on, left_out);
  }
  if (record.last - now > tuning_.clock_error_max) {
    logger_.warning("the clock was set back", "schedule", record.name, "last time",
                    iso_time(record.last));
    record.last = now;
    // These will be due again, unless they are those of other schedules.
    if (record.followed.empty()) {
      std::erase_if(record.waiting, [now](WallTime time) { return time > now; });
    }
  }
  const bool takes_all = record.settings.missed == MissedRuns::all;
  const std::size_t most = takes_all ? tuning_.waiting_max : 1;
  std::vector<WallTime> passed = times.latest(record.last, now, most + 1);
  if (passed.size() > most) {
    const std::string why =
        takes_all ? "so many were missed that only the latest " + std::to_string(most) + " are run"
                  : "a later one was due before it could begin";
    left_out.emplace(passed.front(), SkipCause{"missed", why});
    passed.erase(passed.begin());
  }
  for (const WallTime time : passed) {
    record.last = time;
    take_time(record, time, now - time > tuning_.missed_after, goes_on, left_out);
  }
  if (record.waiting.size() > tuning_.waiting_max) {
    const auto kept = record.waiting.end() - static_cast<std::ptrdiff_t>(tuning_.waiting_max);
    left_out.emplace(*std::prev(kept), SkipCause{"overlap", "too many runs waited"});
    record.waiting.erase(record.waiting.begin(), kept);
  }
  return left_out;
}

void ScheduleCore::take_time(ScheduleRecord& record, WallTime time, bool is_missed, bool goes_on,
                             SkippedTimes& left_out) {
  if (is_missed && record.settings.missed == MissedRuns::skip) {
    left_out.emplace(time, SkipCause{"missed", "no master led"});
    return;
  }
  const bool takes_all = record.settings.missed == MissedRuns::all;
  // Missed runs follow each other, because the first of them would else be the only one.
  const bool must_wait = is_missed && takes_all;
  const bool is_busy = goes_on || !record.waiting.empty();
  if (record.settings.overlap == RunOverlap::skip && is_busy && !must_wait) {
    left_out.emplace(time, SkipCause{"overlap", "the run before it went on"});
    return;
  }
  if (!takes_all && record.settings.overlap != RunOverlap::allow) {
    for (const WallTime earlier : std::exchange(record.waiting, {})) {
      left_out.emplace(earlier, SkipCause{"overlap", "a later one was due before it could begin"});
    }
  }
  record.waiting.push_back(time);
}

void ScheduleCore::leave_out(const std::string& name, WallTime time, const SkipCause& cause,
                             Lateness& lateness) {
  ++left_out_;
  lateness.skip(time, cause);
  logger_.info("run left out", "schedule", name, "time", iso_time(time), "why", cause.text);
}

void ScheduleCore::propose(const std::string& name, ClusterCommand command,
                           ScheduleEffects& effects) {
  keys_.hold(name);
  effects.proposals.push_back({.schedule = name, .command = std::move(command)});
}

Metrics ScheduleCore::metrics() const {
  Metrics all{{.name = "cluster_schedules",
               .help = "Schedules.",
               .kind = Metric::Kind::gauge,
               .value = static_cast<double>(schedules_.size())},
              {.name = "cluster_schedule_runs_total{result=\"started\"}",
               .help = "Nominal times of schedules, by what became of them.",
               .kind = Metric::Kind::counter,
               .value = static_cast<double>(started_)},
              {.name = "cluster_schedule_runs_total{result=\"left_out\"}",
               .help = "Nominal times of schedules, by what became of them.",
               .kind = Metric::Kind::counter,
               .value = static_cast<double>(left_out_)}};
  std::ranges::move(lateness_metrics(state_), std::back_inserter(all));
  return all;
}

std::string ScheduleCore::broken_invariant() const {
  for (const auto& record : documents::schedules.all(state_)) {
    const auto live = schedules_.find(record.key());
    if (live == schedules_.end()) return "schedule " + record.key() + " was missed";
    if (!live->second.proposed.empty() && !keys_.is_held(record.key()))
      return "schedule " + record.key() + " is not held during its proposal";
    if (live->second.is_blocked && !keys_.contains(record.key()) &&
        runs_going_on(state_, *record).empty())
      return "schedule " + record.key() + " waits for runs that have ended";
  }
  return {};
}

}  // namespace cluster::schedules
