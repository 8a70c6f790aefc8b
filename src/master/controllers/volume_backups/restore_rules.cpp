#include "master/controllers/volume_backups/restore_rules.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

#include "base/reasons/reasons.hpp"
#include "master/controllers/services/evacuation/survey.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/controllers/volume_backups/archives.hpp"
#include "master/controllers/volume_backups/backup_choice.hpp"
#include "master/controllers/volume_backups/recovery_plan.hpp"
#include "master/controllers/volume_backups/restore_checks.hpp"
#include "master/controllers/volume_backups/restore_replicas.hpp"
#include "master/controllers/volume_backups/restore_switch.hpp"
#include "master/controllers/volume_backups/restore_targets.hpp"
#include "master/controllers/volume_backups/task_runs.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/resumption.hpp"

namespace cluster::protection {
namespace {

constexpr std::uint32_t restore_attempts_max = 3;
// Beyond this, the fault is hardly that of the targets.
constexpr std::size_t failed_targets_max = 5;
constexpr Duration restore_pause = std::chrono::seconds(3);
constexpr Duration report_wait_max = std::chrono::seconds(30);

void set_restore_problem(VolumeRecovery& recovery, const Error& error) {
  recovery.problem = error.context.empty() ? "" : problem_text(error);
  if (recovery.step == RestoreStep::planned) return;
  recovery.reason = error.reason.name;
  recovery.values = error.reason.values;
}

class RestoreTurn {
 public:
  RestoreTurn(const services::EvacuationFacts& cluster, const TypedDocument<VolumeRecovery>& stored,
              const RestoreAttempts& attempts, const HasTimedOut& has_timed_out)
      : cluster_(cluster),
        state_(cluster.state),
        facts_{cluster.state, *cluster.news.volumes},
        stored_(stored),
        attempts_(attempts),
        has_timed_out_(has_timed_out),
        next_(*stored),
        parts_(registry::parts_of_recovery(next_)) {
    set_restore_problem(next_, {});
    if (!next_.absent.empty() && next_.began == 0) next_.began = stored.revision();
  }

  RestoreAction run(bool awaits_source) {
    if (stored_.revision() < registry::restored_at(state_))
      return end(
          reasons::restore_outdated.of("the masters were restored from a backup").as(Errc::failed));
    if (!next_.is_decided()) return prepare(awaits_source);
    std::erase_if(parts_, [&](const VolumeRecovery& part) {
      return part.number != next_.number && facts_.is_gone(AgentId(part.to));
    });
    return next_.has_arrived ? switch_records() : activate();
  }

 private:
  using TaskKind = admin::VolumeBackupTask::Kind;

  RestoreAction prepare(bool awaits_source) {
    std::optional<ExpectedRevision> absence;
    if (!next_.absent.empty()) {
      const DocumentRecord* proof = state_.documents().get(document_of_absence(next_.absent));
      if (proof == nullptr || proof->revision > next_.began ||
          cluster_.is_connected(AgentId(next_.absent)))
        return end(source_returned_error(next_.absent));
      absence = ExpectedRevision{.name = proof->name, .revision = proof->revision};
    }
    if (auto same = check_volumes_unchanged(cluster_, next_); !same) return end(same.error());
    if (auto left = check_survivors(state_, next_); !left) return end(left.error());
    next_.step = RestoreStep::staging;
    for (const VolumeRecovery& part : parts_) {
      if (auto action = stage(part)) return *std::move(action);
    }
    if (awaits_source) {
      next_.step = RestoreStep::fencing;
      return wait(not_fenced_error(next_.from));
    }
    // A cancellation changes the document's revision, and a return removes the proof.
    next_.step = RestoreStep::switching;
    Audited decision = audited("the masters' own rule", "switch to the restore " + stored_.key(),
                               cluster_.at.wall, write());
    decision.expected = absence;
    return {.command = std::move(decision)};
  }

  // Returns none if the agent is ready to switch.
  std::optional<RestoreAction> stage(const VolumeRecovery& part) {
    if (const std::string why = absence_of(part.to); !why.empty())
      return leave_target(part, target_failure(part, why));
    const VolumeReport* report = facts_.reports.of(AgentId(part.to));
    if (report == nullptr) return save();
    if (!can_stage() || has_switched(part) || std::ranges::count(report->staged, part.number) > 0)
      return std::nullopt;
    // The agent completes such a switch at its next start.
    if (const auto error = tried_of(part, TaskKind::activate).error;
        error && error->code == Errc::storage)
      return std::nullopt;
    return fetch(part, TaskKind::stage);
  }

  RestoreAction activate() {
    // A returned source must not accept writes, and no replica may meet one that has gone back.
    for (const VolumeRecovery& part : parts_) {
      if (part.from.empty() || (part.from == part.to && parts_.size() == 1)) continue;
      if (auto stop = next_stop(state_, part, AgentId(part.from))) return {std::move(stop)};
    }
    for (const VolumeRecovery& part : parts_) {
      if (auto action = stage(part)) return *std::move(action);
      if (parts_.size() > 1 && part.from == part.to &&
          !services::tasks_of_set(state_, AgentId(part.to), set_of_recovery(part)).empty())
        return save();
    }
    for (const VolumeRecovery& part : parts_) {
      if (has_switched(part)) continue;
      if (!can_stage()) return fetch(part, TaskKind::restore);
      // After other errors the target may still switch, so the restore must not end.
      const auto tried = tried_of(part, TaskKind::activate);
      const Errc code = tried.error ? tried.error->code : Errc::failed;
      if (tried.error && tried.count >= restore_attempts_max) {
        if (code == Errc::fenced || code == Errc::permission || code == Errc::invalid_argument)
          return fail(*tried.error);
        set_restore_problem(next_,
                            awaited_target(part.to, "cannot switch: " + tried.error->context));
      }
      return start(part, TaskKind::activate);
    }
    next_.has_arrived = true;
    return save();
  }

  RestoreAction switch_records() {
    for (const VolumeRecovery& part : parts_) {
      if (auto command = next_switch(state_, part)) return {std::move(command)};
    }
    if (next_.step != RestoreStep::planned) next_.step = RestoreStep::done;
    next_.ended_at = cluster_.at.wall;
    return save();
  }

  RestoreAction fetch(const VolumeRecovery& part, TaskKind kind) {
    const auto tried = tried_of(part, kind);
    if (attempts_.is_running || (!tried.error && cluster_.at.now < tried.next_at)) return save();
    const Error error = tried.error.value_or(target_failure(part, "it does not report the files"));
    if (error.reason == reasons::backup_damaged) return fail_on_damage(part, error);
    for (const RecoveredVolume& one : part.volumes) {
      const std::string& holder = one.backup.holder;
      if (holder.empty() || facts_.reports.of(AgentId(holder)) != nullptr) continue;
      const std::string why = absence_of(holder);
      if (why.empty()) return save();
      return fail(one.is_snapshot ? reasons::replica_unavailable.of(why).as(Errc::failed)
                                  : unusable(one, false));
    }
    if (tried.count < restore_attempts_max && error.code != Errc::disk_full)
      return start(part, kind);
    const bool is_of_store =
        error.reason == reasons::s3_denied || error.reason == reasons::s3_failed;
    return is_of_store ? fail(error) : leave_target(part, error);
  }

  RestoreAction fail_on_damage(const VolumeRecovery& part, const Error& error) {
    for (const RecoveredVolume& one : part.volumes) {
      if (one.is_snapshot || one.source_name() != error.reason.value("volume")) continue;
      const auto place =
          archive_place_of(state_, recorded_history(state_, one.source_name(), one.source_id()));
      if (!error.reason.value("missing").empty() && next_.number != 0 && place &&
          place->has(one.backup))
        return fail_on_missing_archive(one, error);
      // No holder reports the state of an archive.
      const auto mark = [&](VolumeBackupHistory& history) {
        for (StoredVolumeBackup& backup : history.backups) {
          if (backup.number == one.backup.number) backup.state = VolumeBackupState::damaged;
        }
      };
      auto change = documents::volume_backups.update(
          state_, key_of_backups(one.source_name(), one.source_id()), mark);
      if (change && one.backup.holder.empty()) return {.command = *std::move(change)};
      return fail(unusable(one, true));
    }
    return fail(error);
  }

  // The archive may return, or have expired for newer ones. Only a listing can tell.
  RestoreAction fail_on_missing_archive(const RecoveredVolume& one, const Error& error) {
    const auto ask = [&](ArchiveListing& listing) {
      listing.volume = one.source_name();
      listing.missed_by = next_.number;
    };
    auto change =
        archive_listings.update(state_, key_of_backups(one.source_name(), one.source_id()), ask);
    if (change) return {.command = *std::move(change)};
    return fail(reasons::reworded(
        unusable(one, true), error.context + "; the leader now lists the bucket, so try again"));
  }

  Error unusable(const RecoveredVolume& one, bool has_damage) const {
    return unusable_backup(facts_, history_to_restore(facts_, one.source_name(), one.source_id()),
                           one.backup, has_damage, {.lost = next_.absent});
  }

  RestoreAction leave_target(const VolumeRecovery& part, const Error& error) {
    if (next_.step == RestoreStep::planned) return end(error);
    const AgentId target(part.to);
    const bool may_have_switched =
        next_.is_decided() && !facts_.is_gone(target) && facts_.reports.of(target) == nullptr;
    VolumeRecovery moved = next_;
    moved.failed_targets.push_back(part.to);
    const bool may_move = part.from != part.to && !next_.is_target_fixed &&
                          !(may_have_switched && next_.has_new_name) &&
                          moved.failed_targets.size() < failed_targets_max;
    const Result<AgentId> other = may_move ? choose_restore_target(cluster_, moved) : error;
    if (!other) {
      if (may_have_switched) return wait(awaited_target(part.to, "is unreachable"));
      const bool lacks_room = error.code == Errc::disk_full;
      return fail(lacks_room ? no_target_error(part, error.context, part.to) : error, part.to);
    }
    next_ = std::move(moved);
    next_.to = other->value();
    if (may_have_switched) next_.silent_targets.push_back(part.to);
    // The copy of the former target must be stale if it returns.
    for (RecoveredVolume& one : next_.volumes)
      one.identity.generation += next_.is_decided() ? 1 : 0;
    next_.number = number_of_restore(to_json(next_));
    return save();
  }

  // The tasks stay stopped while a target may return with a copy that would replace their writes.
  RestoreAction fail(const Error& error, const std::string& target = {}) {
    for (const std::string& agent : next_.silent_targets) {
      if (!facts_.is_gone(AgentId(agent)) && facts_.reports.of(AgentId(agent)) == nullptr)
        return wait(awaited_target(agent, "is unreachable"));
    }
    if (!target.empty()) next_.failed_targets.push_back(target);
    return end(error);
  }

  static Error awaited_target(const std::string& agent, const std::string& problem) {
    return reasons::restore_target_lost
        .of("the restore is decided, but agent " + agent + " " + problem +
            "; bring it back, or give it up with `cluster agents gone --allow-empty " + agent + "`")
        .with("agent", agent)
        .as(Errc::failed);
  }
  static Error target_failure(const VolumeRecovery& part, const std::string& problem) {
    return reasons::volume_operation_failed.of("the target has failed: " + problem)
        .with("agent", part.to)
        .as(Errc::failed);
  }

  RestoreAction start(const VolumeRecovery& part, TaskKind kind) const {
    if (next_ != *stored_ || attempts_.is_running || cluster_.at.now < tried_of(part, kind).next_at)
      return save();
    admin::VolumeBackupTask task{
        .kind = kind, .agent = {AgentId(part.to), {}}, .restore = part.number};
    for (const RecoveredVolume& one : part.volumes) {
      admin::VolumeBackupPart& added = task.parts.emplace_back();
      added = {.volume = one.source_name(), .identity = one.identity, .backup = one.backup};
      if (one.origin.empty()) continue;
      added.identity.id = one.origin_id;
      added.target = one.volume;
      added.target_identity = one.identity;
      added.is_snapshot = one.is_snapshot;
    }
    return {.task = std::move(task)};
  }

  std::string absence_of(const std::string& agent) const {
    if (has_timed_out_ && has_timed_out_(AgentId(agent))) return "agent " + agent + " is silent";
    return services::absence_of(state_, agent);
  }
  // A stored restore without a step takes place in one task.
  bool can_stage() const { return next_.step != RestoreStep::planned; }
  bool has_switched(const VolumeRecovery& part) const {
    return std::ranges::all_of(part.volumes, [&](const RecoveredVolume& one) {
      const VolumeCopy* copy = facts_.reports.find(AgentId(part.to), one.volume);
      return copy != nullptr && copy->exists && is_recovered(copy->identity, one.identity);
    });
  }
  RestoreAttempts::OfTask tried_of(const VolumeRecovery& part, TaskKind kind) const {
    const auto found = attempts_.tasks.find({part.number, kind});
    return found == attempts_.tasks.end() ? RestoreAttempts::OfTask() : found->second;
  }

  RestoreAction wait(const Error& why) {
    set_restore_problem(next_, why);
    return save();
  }
  RestoreAction end(const Error& error) {
    end_recovery(next_, error, cluster_.at.wall);
    return save();
  }
  RestoreAction save() const {
    return next_ == *stored_ ? RestoreAction() : RestoreAction{.command = write()};
  }
  SetDocument write() const {
    return documents::volume_recoveries.write(stored_.key(), next_, stored_.revision(),
                                              cluster_.at.wall);
  }

  const services::EvacuationFacts& cluster_;
  const ClusterState& state_;
  const BackupFacts facts_;
  const TypedDocument<VolumeRecovery>& stored_;
  const RestoreAttempts& attempts_;
  const HasTimedOut& has_timed_out_;
  VolumeRecovery next_;
  std::vector<VolumeRecovery> parts_;
};

}  // namespace

void RestoreAttempts::add(const admin::VolumeBackupTask& task, std::optional<Error> error,
                          Time now) {
  OfTask& own = tasks[{task.restore, task.kind}];
  // The agent may still be busy with the task of an earlier leader.
  if (!error || error->code != Errc::already_exists) own.count += 1;
  own.next_at = now + (error ? restore_pause : report_wait_max);
  if (error) error->context = problem_text(*error);
  if (error && error->reason.empty())
    error->reason = reasons::volume_operation_failed.of(error->context)
                        .with("agent", task.agent.id.value())
                        .reason;
  own.error = std::move(error);
}

RestoreAction next_restore_action(const services::EvacuationFacts& cluster,
                                  const TypedDocument<VolumeRecovery>& stored,
                                  const RestoreAttempts& attempts, bool awaits_source,
                                  const HasTimedOut& has_timed_out) {
  return RestoreTurn(cluster, stored, attempts, has_timed_out).run(awaits_source);
}

void end_recovery(VolumeRecovery& recovery, const Error& error, WallTime now) {
  set_restore_problem(recovery, error);
  recovery.ended_at = now;
  if (recovery.step == RestoreStep::planned) return;
  const bool is_unwanted =
      error.reason == reasons::source_returned || error.reason == reasons::restore_cancelled;
  recovery.step = is_unwanted ? RestoreStep::cancelled : RestoreStep::failed;
}

Error not_fenced_error(const std::string& agent) {
  return reasons::source_not_fenced.of("the tasks of agent " + agent + " may not have stopped yet")
      .with("agent", agent)
      .as(Errc::failed);
}

}  // namespace cluster::protection
