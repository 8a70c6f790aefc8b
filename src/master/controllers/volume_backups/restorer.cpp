#include "master/controllers/volume_backups/restorer.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "master/controllers/services/evacuation/survey.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/core.hpp"
#include "master/jobs/colocations.hpp"
#include "master/state/resumption.hpp"

namespace cluster::protection {
namespace {

constexpr std::uint32_t restore_attempts_max = 3;
constexpr Duration report_poll_interval = std::chrono::milliseconds(200);
constexpr Duration restore_pause = std::chrono::seconds(3);
constexpr Duration report_wait_max = std::chrono::seconds(30);
constexpr auto result_lifetime = std::chrono::hours(1);

void switch_home(VolumeHome& home, const VolumeRecovery& recovery) {
  const bool was_elsewhere = std::exchange(home.agent, recovery.to) != recovery.to;
  home.must_stop |= was_elsewhere;
  const auto restored = std::ranges::find(recovery.volumes, home.volume, &RecoveredVolume::volume);
  if (restored == recovery.volumes.end()) {
    if (!was_elsewhere || !home.csi.driver.empty()) return;
    begin_generation(home, VolumeOrigin::empty);
    home.id.clear();
    home.note = "it was replaced by an empty volume, because it had no backup";
    return;
  }
  home.note.clear();
  const VolumeIdentity& identity = restored->identity;
  // The service may have followed the target's report already.
  if (!was_elsewhere && is_recovered({.id = home.id, .generation = home.generation}, identity))
    return;
  home.newest = std::max(home.newest, identity.generation - 1);
  begin_generation(home, VolumeOrigin::chosen);
  home.id = identity.id;
}

// Moves the groups, and ends the tasks that use other copies.
std::optional<ClusterCommand> next_departure(const ClusterState& state,
                                             const VolumeRecovery& recovery) {
  if (recovery.from == recovery.to) return std::nullopt;
  VolumeSet set{.volumes = recovery.emptied, .groups = recovery.groups, .to = recovery.to};
  std::set<AgentId> sources{AgentId(recovery.from)};
  std::map<std::string, FollowedVolume> followed;
  for (const RecoveredVolume& one : recovery.volumes) {
    set.volumes.push_back(one.volume);
    sources.insert(jobs::find_volume_agent(state, one.volume));  // A group may have begun anew.
    if (!owner_of_volume(one.volume)) followed[one.volume] = {recovery.to, one.identity.role};
  }
  for (const AgentId& source : sources) {
    if (source.empty() || source.value() == recovery.to) continue;
    for (const TaskRecord* task : services::tasks_of_set(state, source, set)) {
      if (!task->kill_requested) return KillTask{task->key};
    }
    if (auto change = jobs::relocate_groups(state, source, set)) return *std::move(change);
  }
  if (auto change = jobs::follow_volumes(state, followed)) return *std::move(change);
  return std::nullopt;
}

// Returns none if all records name the target.
std::optional<ClusterCommand> next_switch(const ClusterState& state,
                                          const VolumeRecovery& recovery) {
  for (const RecoveredVolume& one : recovery.volumes) {
    auto change = documents::volume_backups.update(
        state, key_of_backups(one.volume, one.identity.id), [&](VolumeBackupHistory& history) {
          history.volume = one.volume;
          history.identity = one.identity;
          history.agent = recovery.to;
          history.restored = one.identity.generation;
          history.problem.clear();
        });
    if (change) return *std::move(change);
  }
  for (const RecoveredInstance& one : recovery.instances) {
    auto change = documents::volumes.update(state, one.service, [&](ServiceVolumes& volumes) {
      for (VolumeHome& home : volumes.homes) {
        if (home.instance == one.instance) switch_home(home, recovery);
      }
    });
    if (change) return *std::move(change);
  }
  return next_departure(state, recovery);
}

}  // namespace

VolumeRestorer::VolumeRestorer(master::ControllerContext& context)
    : context_(context), runs_(context) {
  context.follow(documents::volume_recoveries.prefix);
}

void VolumeRestorer::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.kind == ClusterEvent::Kind::agent_lost) runs_.cancel_on(event.agent);
  }
}

void VolumeRestorer::reconcile(const std::string& key, const master::ControllerTurn& turn) {
  const ClusterState& state = context_.state;
  const auto stored = documents::volume_recoveries.find(state, key);
  if (stored.understood() == nullptr) return;
  if (!stored->is_active()) {
    const WallTime end = stored->ended_at + result_lifetime;
    if (turn.at.wall < end) return context_.keys.set_wall_timer(key, end);
    return context_.commit(
        key, RemoveDocument{documents::volume_recoveries.name_of(key), stored.revision()});
  }
  const BackupFacts facts{state, turn.master.volume_reports()};
  VolumeRecovery next = *stored;
  if (stored.revision() < registry::restored_at(state)) {
    next.problem = "the masters were restored from a backup";
  } else if (facts.is_gone(AgentId(next.to))) {
    next.problem = services::absence_of(state, next.to);
  } else if (!next.has_arrived) {
    const Result<bool> arrived = bring_files(key, next, facts);
    if (arrived && !*arrived) return context_.keys.wake(key, turn.at.now + report_poll_interval);
    next.has_arrived = arrived.has_value();
    if (!arrived) next.problem = arrived.error().context;
  } else if (auto command = next_switch(state, next)) {
    return context_.commit(key, *std::move(command), report_poll_interval);
  } else {
    context_.logger.info("volumes restored", "volume", key, "from", next.from, "to", next.to);
  }
  if (stored->has_arrived || !next.problem.empty()) next.ended_at = turn.at.wall;
  attempts_.erase(key);
  context_.commit(key,
                  documents::volume_recoveries.write(key, next, stored.revision(), turn.at.wall));
}

Result<bool> VolumeRestorer::bring_files(const std::string& key, const VolumeRecovery& recovery,
                                         const BackupFacts& facts) {
  const AgentId target(recovery.to);
  const auto is_there = [&](const RecoveredVolume& one) {
    const VolumeCopy* copy = facts.reports.find(target, one.volume);
    return copy != nullptr && copy->exists && is_recovered(copy->identity, one.identity);
  };
  if (std::ranges::all_of(recovery.volumes, is_there)) return true;
  if (std::string why = services::absence_of(facts.state, recovery.to); !why.empty())
    return Error{Errc::unreachable, std::move(why)};
  const Attempts& attempts = attempts_[key];
  if (facts.reports.of(target) == nullptr || context_.host.now() < attempts.next_at) return false;
  if (attempts.failures >= restore_attempts_max) return Error{Errc::failed, attempts.problem};
  admin::VolumeBackupTask task{.kind = admin::VolumeBackupTask::Kind::restore,
                               .agent = {target, {}}};
  for (const RecoveredVolume& one : recovery.volumes)
    task.parts.push_back({.volume = one.volume, .identity = one.identity, .backup = one.backup});
  runs_.start(std::move(task), {key}, [this, key](const Result<TaskRuns::Records>& result) {
    Attempts& own = attempts_[key];
    own.next_at = context_.host.now() + (result ? report_wait_max : restore_pause);
    if (result) return;
    own.failures += 1;
    own.problem = problem_text(result.error());
  });
  return false;
}

}  // namespace cluster::protection
