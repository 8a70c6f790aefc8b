// The part of `VolumeBackupScheduler` that decides when a backup is due, starts it and records it.
#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "base/task/backup_policy.hpp"
#include "master/controllers/services/evacuation/survey.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/controllers/volume_backups/holders.hpp"
#include "master/controllers/volume_backups/scheduler.hpp"
#include "master/core.hpp"
#include "master/service_rules/instances.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/resumption.hpp"

namespace cluster::protection {
namespace {

// A task may take this long to fill a new volume.
constexpr Duration volume_filling_time = std::chrono::minutes(10);
// The clocks of successive leaders may differ by this much without causing another backup.
constexpr Duration backup_clock_tolerance = std::chrono::minutes(1);

enum class WriterReadiness : std::uint8_t { unready, unchecked, ready };

WriterReadiness readiness_of_writers(const ClusterState& state, const master::Core& core,
                                     const LiveVolume& live) {
  WriterReadiness result = WriterReadiness::unchecked;
  for (const TaskRecord* task :
       services::tasks_of_set(state, live.agent, {.volumes = {live.name}})) {
    const TaskSettings& settings =
        state.find(task->job->job)->spec.stages[task->job->stage].settings;
    const TaskStatus status = core.status_of(*task);
    if (!services::is_ready(status, settings)) return WriterReadiness::unready;
    if (services::is_checked(status, settings)) result = WriterReadiness::ready;
  }
  return result;
}

bool is_new_volume(const LiveVolume& live, WallTime now) {
  return now < live.identity.created_at + volume_filling_time;
}

// True if the backup that begins now may find the volume half filled.
bool is_early_backup(const ClusterState& state, const master::Core& core, const LiveVolume& live,
                     const VolumeBackupHistory& history, WallTime now) {
  if (!history.backups.empty() && !history.notes.is_early) return false;
  const WriterReadiness readiness = readiness_of_writers(state, core, live);
  return readiness == WriterReadiness::unready ||
         (readiness == WriterReadiness::unchecked && history.backups.empty() &&
          is_new_volume(live, now));
}

void note_failed_backup(VolumeBackupHistory& history, const Error& error) {
  using enum VolumeBackupObstacle;
  const bool is_full = error.code == Errc::disk_full;
  note_problem(history, is_full ? no_room : failed, problem_text(error));
  if (is_full) history.notes.full_agent = error.reason.value("agent");
}

}  // namespace

bool VolumeBackupScheduler::back_up(const BackupFacts& facts, master::Core& core,
                                    const LiveVolume& live, const History& history) {
  const Time now = context_.host.now();
  const VolumeBackupPolicy& policy = live.policy.settings;
  if (registry::is_fenced(facts.state.tables(), live.name)) return false;
  Retry& retry = retries_[live.key()];
  if (retry.policy != policy) retry = {.policy = policy};
  const auto wait_until = [&](Time time) {
    context_.keys.wake(live.name, time);
    return false;
  };
  if (now < retry.backup_at) return wait_until(retry.backup_at);
  const AgentId present(history.holder);
  // A holder that is reconnecting is worth a wait, because another one needs a full copy.
  if (services::absence_of(facts.state, history.holder).empty() && !facts.can_serve(present)) {
    if (!is_due(facts, core, live, history, present)) return false;
    if (now < began_at_ + reconnect_time) return wait_until(now + settle_time);
  }
  Result<AgentId> holder =
      backs_up_to_s3(policy) ? AgentId() : choose_holder(facts, live, present, retry.failed);
  if (!facts.can_serve(live.agent))
    holder =
        Error{Errc::unsupported, "agent " + live.agent.value() + " needs cluster::node_volumes"};
  if (!holder) {
    wait_until(now + policy.every);
    return update(live.name, live.key(), [&](History& next) {
      note_problem(next, VolumeBackupObstacle::no_holder, holder.error().context);
    });
  }
  if (!is_due(facts, core, live, history, *holder)) return false;
  const std::string pause =
      core.disk_quotas()
          .pressure_on_backups(charged_role(facts.state, live.name, live.identity))
          .pause;
  if (!pause.empty() && !holder->empty()) {
    wait_until(now + policy.every);
    return update(live.name, live.key(),
                  [&](History& next) { note_problem(next, VolumeBackupObstacle::quota, pause); });
  }
  const std::vector<LiveVolume> volumes = with_companions(facts.state, facts.reports, live);
  const auto is_busy = [&](const LiveVolume& one) { return context_.keys.is_held(one.name); };
  wait_until(now + settle_time);
  if (!runs_.has_room(live.agent) || std::ranges::any_of(volumes, is_busy)) return false;
  // The holder may read the volumes once this is committed. The next leader counts on from the
  // number, whatever its clock says, also if it does not learn the result.
  const std::uint64_t number = number_of_next_backup(volumes);
  bool has_changed = false;
  for (const LiveVolume& one : volumes) {
    has_changed |= update(one.name, one.key(), [&](History& next) {
      locate(next, facts, &one);
      change_holder(next, holder->value());
      next.notes.last_number = number;
    });
  }
  if (!has_changed)
    start(volumes, number, *holder,
          is_early_backup(facts.state, core, live, history, context_.host.wall_now()));
  return true;
}

bool VolumeBackupScheduler::is_due(const BackupFacts& facts, const master::Core& core,
                                   const LiveVolume& live, const History& history,
                                   const AgentId& holder) {
  const master::Timestamp at = context_.now();
  const auto has_come = [&](Time time) {
    if (at.now < time) context_.keys.wake(live.name, time);
    return at.now >= time;
  };
  const VolumeBackupNotes& notes = history.notes;
  if (notes.missing_at != WallTime() || notes.is_unordered) return true;
  if (history.backups.empty()) {
    Time& ready_by = retries_[live.key()].ready_by;
    ready_by = std::min<Time>(ready_by, at.now + volume_filling_time);
    return !is_new_volume(live, at.wall) ||
           readiness_of_writers(facts.state, core, live) != WriterReadiness::unready ||
           has_come(ready_by);
  }
  const StoredVolumeBackup& newest = history.backups.front();
  if (!history.problem.empty() || newest.bypassed_by != 0 || is_damaged(facts, newest)) return true;
  // An operator may have gone back to a copy with writes that this backup lacks.
  const std::uint64_t generation = live.identity.generation;
  if (!notes.forks.empty() && generation > history.restored && generation > newest.generation)
    return true;
  const VolumeBackupPolicy& policy = live.policy.settings;
  if (newest.holder != holder.value() || (holder.empty() && !newest.file.starts_with(policy.to)))
    return true;
  Duration interval = policy.every;
  if (notes.is_early) {
    const WriterReadiness readiness = readiness_of_writers(facts.state, core, live);
    if (readiness == WriterReadiness::ready) return true;
    if (readiness == WriterReadiness::unchecked) interval = std::min(interval, volume_filling_time);
  }
  // A clock was set back.
  if (newest.taken_at - at.wall >
      std::chrono::ceil<WallTime::duration>(std::min(interval, backup_clock_tolerance)))
    return true;
  return has_come(at.now + (newest.taken_at + interval - at.wall));
}

// Returns the same number until that backup begins, unless a higher one turns up.
std::uint64_t VolumeBackupScheduler::number_of_next_backup(const std::vector<LiveVolume>& volumes) {
  const std::uint64_t chosen = retries_[volumes.front().key()].number;
  std::uint64_t used = 0;
  for (const LiveVolume& one : volumes) {
    const auto history = documents::volume_backups.find(context_.state, one.key());
    if (const std::uint64_t last = history.or_empty().notes.last_number; last != chosen)
      used = std::max(used, last);
    for (const auto* list : {&history.or_empty().backups, &history.or_empty().expired}) {
      for (const StoredVolumeBackup& backup : *list) used = std::max(used, backup.number);
    }
  }
  if (chosen > used) return chosen;
  // Positions of the log would repeat after a restore of the masters.
  const WallTime wall = context_.host.wall_now();
  const auto now = static_cast<std::uint64_t>(wall.time_since_epoch().count());
  // After a wrong clock the numbers only count up, and an absent holder may have those that
  // restored masters have forgotten. The gap varies, because a restore can be repeated.
  constexpr std::uint64_t gap = 10'000;
  if (registry::restored_at(context_.state) != 0 && used > std::max(now + gap, last_number_))
    used += gap + now % gap;
  last_number_ = std::max({last_number_ + 1, used + 1, now});
  for (const LiveVolume& one : volumes) {
    retries_[one.key()].number = last_number_;
    retries_[one.key()].numbered_at = wall;
  }
  return last_number_;
}

void VolumeBackupScheduler::start(const std::vector<LiveVolume>& volumes, std::uint64_t number,
                                  const AgentId& holder, bool is_early) {
  // A leader that adopts the backup dates it by its number, and must get the same time.
  const WallTime taken_at = retries_[volumes.front().key()].numbered_at;
  std::vector<std::string> names;
  std::vector<std::string> keys;
  for (const LiveVolume& one : volumes) {
    retries_[one.key()].number = 0;
    retries_[one.key()].policy = one.policy.settings;
    names.push_back(one.name);
    keys.push_back(one.key());
  }
  admin::VolumeBackupTask task{.agent = {volumes.front().agent, {}}};
  for (const LiveVolume& one : volumes) {
    StoredVolumeBackup backup{.number = number,
                              .taken_at = taken_at,
                              .holder = holder.value(),
                              .with = keys,
                              .generation = one.identity.generation};
    std::erase(backup.with, one.key());
    if (holder.empty()) {
      backup.file = one.policy.settings.to;
      backup.secret = one.policy.settings.credentials_secret;
      backup.is_confined = one.policy.is_confined;
    }
    task.parts.push_back(
        {.volume = one.name, .identity = one.identity, .backup = std::move(backup)});
  }
  runs_.start(task, names, std::bind_front(&VolumeBackupScheduler::finish, this, task, is_early));
}

void VolumeBackupScheduler::finish(const admin::VolumeBackupTask& task, bool is_early,
                                   const Result<TaskRuns::Records>& result) {
  if (!result)
    context_.logger.warning("a backup has failed", "volume", task.parts.front().volume, "why",
                            problem_text(result.error()));
  // Another holder would not help if the source has failed, and would need a full copy.
  const bool blames_holder =
      !result && result.error().reason.value("agent") != task.agent.id.value();
  for (std::size_t i = 0; i < task.parts.size(); ++i) {
    const admin::VolumeBackupPart& part = task.parts[i];
    const std::string key = key_of_backups(part.volume, part.identity.id);
    Retry& retry = retries_[key];
    if (result) {
      retry = {.policy = retry.policy};
      await_report(part.volume, part.backup);
    } else {
      // A holder gets a second chance, unless it is full. When all have failed, the turn begins
      // anew.
      const AgentId holder(part.backup.holder);
      const bool is_final =
          retry.pause > Duration::zero() || result.error().code == Errc::disk_full;
      if (blames_holder && is_final && !retry.failed.insert(holder).second) retry.failed = {holder};
      retry.pause = std::max(retry_pause_min,
                             std::min({2 * retry.pause, retry.policy.every, retry_pause_max}));
      retry.backup_at = context_.host.now() + retry.pause;
    }
    update(part.volume, key, [&](History& history) {
      if (!result) return note_failed_backup(history, result.error());
      note_problem(history, VolumeBackupObstacle::none, "");
      history.backups.insert(history.backups.begin(), (*result)[i]);
      history.backups.front().bypassed_by = generation_that_bypasses(history, part.backup);
      history.notes.missing_at = {};
      history.notes.is_unordered = false;
      history.notes.is_early = is_early;
    });
  }
}

}  // namespace cluster::protection
