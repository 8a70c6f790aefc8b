#include "client/advice/lost_volumes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "api/rules/archive_rows.hpp"
#include "api/rules/backup_order.hpp"
#include "api/wire/agent_problem.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/backup_policy.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

class LostVolumePlanner {
 public:
  LostVolumePlanner(const VolumeProtection& volume, const wire::AgentRows& agents,
                    const ReplaceMachineOptions& options)
      : volume_(volume),
        agents_(agents),
        options_(options),
        plan_{.name = volume.name, .service = volume.service, .id = volume.id} {}

  LostVolumeInfo run(const VolumeProtectionList& all) {
    for (const VolumeProtection& other : all.volumes) note_relative(other);
    const ReplicaRestore how = has_replicas_ ? options_.replicas : ReplicaRestore::alone;
    const bool may_rewind = how == ReplicaRestore::alone || how == ReplicaRestore::all;
    if (!plan_.successor.empty() && (!may_rewind || is_named_empty())) {
      plan_.action = LostVolumeAction::keep;
    } else if (how == ReplicaRestore::rebuild || how == ReplicaRestore::copy) {
      take_from_replica();
    } else {
      choose_backup();
      const bool is_given_up = plan_.action == LostVolumeAction::give_up && plan_.problem.empty();
      if (!may_rewind && !is_given_up) ask_about_replicas();
    }
    return plan_;
  }

 private:
  void note_relative(const VolumeProtection& other) {
    if (other.agent.empty() || other.service != volume_.service) return;
    if (other.instance != volume_.instance) {
      if (!other.instance || !volume_.instance) return;
      const wire::AgentRow* agent = find_agent_row(agents_, other.agent);
      has_replicas_ = true;
      has_live_replica_ |= other.agent != volume_.agent && agent != nullptr && agent->connected;
    } else if (other.instance && other.name == volume_.name && other.agent != volume_.agent &&
               !is_gone(other.agent)) {
      plan_.successor = name_of_place(agents_, other.agent);
    }
  }

  bool is_gone(const std::string& id) const {
    const wire::AgentRow* agent = find_agent_row(agents_, id);
    return agent != nullptr && agent->record.state == AgentRecord::State::gone;
  }

  bool is_named_empty() const {
    return std::ranges::count(options_.allow_empty_for, volume_.name) > 0;
  }

  void refuse(reasons::Statement why) {
    why = std::move(why).with("volume", volume_.name);
    plan_.problem = std::move(why.text);
    plan_.detail = std::move(why.reason);
  }

  void take_from_replica() {
    plan_.action = options_.replicas == ReplicaRestore::copy ? LostVolumeAction::copy
                                                             : LostVolumeAction::rebuild;
    if (has_live_replica_) return;
    refuse(reasons::replica_unavailable
               .of(fmt::format("no other instance of {} is on a connected agent; start one, or go "
                               "back to the backup of {} with --replicas alone",
                               volume_.service, volume_.name))
               .with("service", volume_.service));
  }

  void ask_about_replicas() {
    if (plan_.action == LostVolumeAction::give_up && !has_live_replica_) return;
    refuse(reasons::replicas_ahead
               .of(fmt::format(
                   "other instances of {} may be ahead of any backup of {}; choose --replicas "
                   "rebuild (it starts empty, and fetches their data), copy (it gets the files of "
                   "one), all (all go back) or alone (only it goes back)",
                   volume_.service, volume_.name))
               .with("service", volume_.service));
  }

  // Returns why a backup that still counts cannot be restored now; nothing for other ones.
  reasons::Statement obstacle_of(const VolumeRecoveryPoint& point) const {
    const std::string time = utc_text(point.taken_at);
    const std::string host = name_of_place(agents_, point.place);
    const std::string backup = "the backup of " + volume_.name + " from " + time;
    if (point.state == VolumeBackupState::damaged)
      return reasons::backup_damaged.of(backup + " on " + host + " is damaged")
          .with("taken_at", time);
    const wire::AgentRow* holder = find_agent_row(agents_, point.place);
    if (holder == nullptr || holder->connected) return {};
    return reasons::backup_holder_away
        .of(backup + " is on " + host + ", which is away; start that machine")
        .with("taken_at", time)
        .with("agent", point.place);
  }

  void choose_backup() {
    reasons::Statement skipped;
    if (const std::string time = utc_text(volume_.missing_at); !time.empty())
      skipped = reasons::backup_damaged
                    .of("the backup of " + volume_.name + " from " + time + " is missing")
                    .with("taken_at", time);
    if (has_unlisted_archives(volume_)) skipped = reasons::backups_awaited.of(volume_.problem);
    const auto counts = [this](const VolumeRecoveryPoint& point) {
      return point.place != volume_.agent && !point.is_holder_gone && !is_gone(point.place) &&
             (point.is_available || !obstacle_of(point).empty());
    };
    const auto pick =
        pick_backup(volume_.points, counts, std::mem_fn(&VolumeRecoveryPoint::is_available));
    if (skipped.empty() && pick.skipped != nullptr) skipped = obstacle_of(*pick.skipped);
    if (pick.usable != nullptr) return take_backup(*pick.usable, std::move(skipped));
    plan_.action = LostVolumeAction::give_up;
    if (is_named_empty()) return;
    if (!skipped.empty())
      return refuse(skipped +
                    ("; --allow-empty-for " + shell_word(volume_.name) + " gives its data up"));
    if (options_.allow_empty || is_gone(volume_.agent)) return;
    refuse(reasons::no_backup.of(fmt::format(
        "there is no backup of {}; bring {} back, or give this data up with --allow-empty",
        volume_.name, name_of_place(agents_, volume_.agent))));
  }

  void take_backup(const VolumeRecoveryPoint& point, reasons::Statement skipped) {
    plan_.backed_up_at = point.taken_at;
    plan_.holder = name_of_place(agents_, point.place);
    const std::string time = utc_text(point.taken_at);
    if (!skipped.empty() && !options_.allow_older) {
      refuse(std::move(skipped).with("older", time) +
             ("; --allow-older restores that from " + time));
    } else if (point.taken_at < options_.not_before ||
               (options_.allow_older && !may_fall_back_to(point.taken_at, options_.not_before,
                                                          volume_.points, volume_.missing_at))) {
      refuse(reasons::backup_too_old
                 .of(fmt::format("the backup of {} from {} is older than --not-before {}",
                                 volume_.name, time, utc_text(options_.not_before)))
                 .with("taken_at", time));
    }
  }

  const VolumeProtection& volume_;
  const wire::AgentRows& agents_;
  const ReplaceMachineOptions& options_;
  LostVolumeInfo plan_;
  bool has_replicas_ = false;
  bool has_live_replica_ = false;
};

// A missing or stale copy on a connected agent gets no backups.
bool depends_on_backups(const VolumeProtection& volume, const wire::AgentRows& agents) {
  const wire::AgentRow* agent = find_agent_row(agents, volume.agent);
  return !volume.agent.empty() && (agent == nullptr || !agent->connected ||
                                   (takes_backups(volume.policy) && !volume.is_scheduled));
}

// `older` is the time of the best backup elsewhere, or 0.
ForfeitedBackup forfeit_backup(const VolumeProtection& volume, const VolumeRecoveryPoint& newest,
                               WallTime older, const wire::AgentRows& agents,
                               const ReplaceMachineOptions& options) {
  const bool has_older = older != WallTime();
  const std::string fact =
      fmt::format("{} has the {} of {} (from {}), whose copy on {} cannot be used either",
                  name_of_place(agents, newest.place), has_older ? "newest backup" : "only backups",
                  volume.name, utc_text(newest.taken_at), name_of_place(agents, volume.agent));
  ForfeitedBackup lost{.info = {.name = volume.name,
                                .backed_up_at = older,
                                .id = volume.id,
                                .action = LostVolumeAction::give_up},
                       .agent = volume.agent,
                       .warning = fact + "; those backups are given up"};
  const bool may_go_back =
      has_older && may_fall_back_to(older, options.not_before, volume.points, volume.missing_at);
  if ((may_go_back && options.allow_older) ||
      std::ranges::count(options.allow_empty_for, volume.name) > 0)
    return lost;
  reasons::Statement why =
      reasons::backup_holder_away
          .of(fact + "; start that machine, or " +
              (may_go_back
                   ? "settle for the backup from " + utc_text(older) + " with --allow-older"
                   : "give its backups up with --allow-empty-for " + shell_word(volume.name)))
          .with("volume", volume.name)
          .with("taken_at", utc_text(newest.taken_at))
          .with("agent", newest.place)
          .with("older", utc_text(older));
  lost.info.problem = std::move(why.text);
  lost.info.detail = std::move(why.reason);
  return lost;
}

}  // namespace

std::vector<ForfeitedBackup> backups_forfeited_with(const std::string& holder,
                                                    const VolumeProtectionList& all,
                                                    const wire::AgentRows& agents,
                                                    const ReplaceMachineOptions& options) {
  std::vector<ForfeitedBackup> lost;
  for (const VolumeProtection& volume : all.volumes) {
    const auto counts = [&](const VolumeRecoveryPoint& point) {
      return point.state != VolumeBackupState::damaged && !point.is_holder_gone &&
             point.place != volume.agent && (point.is_available || point.is_holder_away);
    };
    const auto newest = std::ranges::find_if(volume.points, counts);
    if (newest == volume.points.end() || newest->place != holder ||
        !depends_on_backups(volume, agents))
      continue;
    const auto older = std::ranges::find_if(volume.points, [&](const VolumeRecoveryPoint& point) {
      return counts(point) && point.place != holder;
    });
    lost.push_back(forfeit_backup(volume, *newest,
                                  older == volume.points.end() ? WallTime() : older->taken_at,
                                  agents, options));
  }
  return lost;
}

LostVolumeInfo plan_lost_volume(const VolumeProtection& volume, const VolumeProtectionList& all,
                                const wire::AgentRows& agents,
                                const ReplaceMachineOptions& options) {
  return LostVolumePlanner(volume, agents, options).run(all);
}

const wire::AgentRow* find_agent_row(const wire::AgentRows& agents, const std::string& id) {
  const auto found = std::ranges::partition_point(
      agents.rows, [&](const wire::AgentRow& row) { return row.record.id.value() < id; });
  return found == agents.rows.end() || found->record.id.value() != id ? nullptr : &*found;
}

bool has_agent_timed_out(const wire::AgentRow& agent) {
  return agent.record.state == AgentRecord::State::unreachable ||
         std::ranges::count(agent.problems, std::string(wire::problem_partition),
                            &AgentProblem::kind) > 0;
}

std::string name_of_place(const wire::AgentRows& agents, const std::string& place) {
  const wire::AgentRow* agent = find_agent_row(agents, place);
  return agent == nullptr || agent->record.hostname.empty() ? place : agent->record.hostname;
}

}  // namespace cluster::calls
