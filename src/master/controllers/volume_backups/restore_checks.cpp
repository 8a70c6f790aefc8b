#include "master/controllers/volume_backups/restore_checks.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>

#include "api/rules/backup_order.hpp"
#include "base/files/volume_names.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"
#include "master/controllers/volume_backups/restore_targets.hpp"
#include "master/jobs/colocations.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::protection {
namespace {

Error volume_changed_error(const std::string& volume,
                           const std::string& how = "has moved or was restored") {
  return reasons::volume_changed.of("the volume " + volume + " " + how + " meanwhile")
      .with("volume", volume)
      .as(Errc::conflict);
}

std::string problem_of_restore_options(const wire::RecoverVolumeRequest& request) {
  if (request.copy_from && request.replicas != ReplicaRestore::copy)
    return "--copy-from needs --replicas copy";
  if (request.new_name.empty()) return {};
  if (auto why = rules::problem_of_scoped_id("the new name", request.new_name); !why.empty())
    return why;
  if (auto why = agentlib::problem_of_copy_name(request.new_name); !why.empty()) return why;
  if (project_of_name(request.new_name) != project_of_name(request.volume))
    return "the new name must be in the same project as " + request.volume;
  return request.new_name == request.volume ? "--as needs another name than the volume's own" : "";
}

// Returns the agent of a volume with this name, which may be away or unknown.
std::optional<std::string> find_name_in_use(const BackupFacts& facts, const std::string& name) {
  for (const auto& [agent, copy] : facts.reports.known_copies_of(name)) {
    if (copy->exists && !facts.is_gone(agent)) return agent.value();
  }
  for (const auto& history : registry::backup_histories_of(facts.state, name)) {
    if (!facts.is_gone(AgentId(history->agent))) return history->agent;
  }
  if (const auto owned = registry::find_owned_volume(facts.state, name))
    return find_home(owned->volumes, owned->instance, name)->agent;
  if (const AgentId agent = jobs::find_volume_agent(facts.state, name)) return agent.value();
  return std::nullopt;
}

bool is_being_moved(const services::EvacuationFacts& cluster, const VolumeRecovery& part) {
  const auto moves = [&](const RecoveredInstance& one) {
    return move_under_way(registry::find_service_volumes(cluster.state, one.service),
                          one.instance) != nullptr;
  };
  return std::ranges::any_of(part.instances, moves) ||
         cluster.homes.evacuations().find_holding({.volumes = registry::changed_volumes(part)},
                                                  AgentId(part.from)) != nullptr;
}

bool has_changed_since_plan(const services::EvacuationFacts& cluster, const VolumeRecovery& part,
                            const std::string& volume) {
  const auto planned = std::ranges::find(part.volumes, volume, &RecoveredVolume::volume);
  const bool has_files = planned != part.volumes.end();
  for (const auto& [service, instance] : part.instances) {
    const VolumeHome* home =
        find_home(registry::find_service_volumes(cluster.state, service), instance, volume);
    if (home == nullptr) continue;
    if (!home->agent.empty() && home->agent != part.from) return true;
    if (has_files && home->generation >= planned->identity.generation) return true;
  }
  if (!has_files) return false;
  return std::ranges::any_of(cluster.news.volumes->copies_of(volume), [&](const auto& copy) {
    const VolumeIdentity& found = copy.second->identity;
    if (found.id == planned->identity.id)
      return std::max(found.generation, found.superseded_by) >= planned->identity.generation;
    // A task has created a volume of this name on the target.
    return part.from != part.to && copy.first.value() == part.to && copy.second->exists &&
           found.superseded_by == 0;
  });
}

}  // namespace

Result<void> check_restore_request(const services::EvacuationFacts& cluster,
                                   const wire::RecoverVolumeRequest& request,
                                   const VolumeBackupHistory& history) {
  if (const std::string problem = problem_of_restore_options(request); !problem.empty())
    return Error{Errc::invalid_argument, problem};
  if (history.volume != request.volume) {
    return reasons::no_backup.of("the volume " + request.volume + " has no scheduled backup")
        .with("volume", request.volume)
        .as(Errc::not_found);
  }
  if (!request.new_name.empty()) return {};
  const bool is_connected = cluster.is_connected(AgentId(request.agent));
  if (request.source == wire::ExpectedSource::lost && is_connected)
    return source_returned_error(request.agent);
  if (history.agent != request.agent) return volume_changed_error(request.volume);
  if (request.source == wire::ExpectedSource::connected && !is_connected && !request.agent.empty())
    return volume_changed_error(request.volume, "has lost its agent");
  if (!cluster.news.volumes->are_awaited()) return {};
  for (const auto& [id, agent] : cluster.state.agents()) {
    if (agent.state != AgentRecord::State::registered || id.value() == request.agent ||
        cluster.is_connected(id))
      continue;
    return reasons::backups_awaited
        .of("the masters were restored, and agent " + id.value() +
            " may still report newer backups; try again in a minute")
        .with("agent", id.value())
        .as(Errc::failed);
  }
  return {};
}

Result<void> check_loss_bound(const ClusterState& state, const VolumeRecovery& recovery,
                              const wire::RecoverVolumeRequest& request) {
  const WallTime not_before = request.not_before;
  for (const VolumeRecovery& part : registry::parts_of_recovery(recovery)) {
    for (const RecoveredVolume& one : part.volumes) {
      const auto history =
          documents::volume_backups.find(state, key_of_backups(one.source_name(), one.source_id()));
      const bool is_dated_later = one.backup.taken_at >= not_before;
      const bool skips_too_many = request.allow_older && history &&
                                  !may_fall_back_to(one.backup.taken_at, not_before,
                                                    history->backups, history->notes.missing_at);
      if (one.is_snapshot || (is_dated_later && !skips_too_many)) continue;
      return reasons::backup_too_old
          .of("the usable backup of " + one.volume + " is from " + utc_text(one.backup.taken_at) +
              (is_dated_later ? " by a clock that was set back, and may be from before "
                              : ", which is before ") +
              utc_text(not_before) + "; an earlier --not-before accepts the greater loss")
          .with("volume", one.volume)
          .with("taken_at", utc_text(one.backup.taken_at))
          .as(Errc::failed);
    }
  }
  return {};
}

Result<void> check_restore_obstacles(const services::EvacuationFacts& cluster,
                                     const VolumeRecovery& recovery) {
  const BackupFacts facts{cluster.state, *cluster.news.volumes};
  for (const VolumeRecovery& part : registry::parts_of_recovery(recovery)) {
    for (const std::string& volume : registry::changed_volumes(part)) {
      const std::string_view project = project_of_name(volume);
      if (registry::project_gate(cluster.state.tables(), project) != ProjectGate::open)
        return registry::migration_error(project);
      // The test of a backup must not delay the real restore.
      const auto is_rival = [&](const auto& other) {
        return !other->has_new_name || other->volumes.front().volume == volume;
      };
      if (!is_being_moved(cluster, part) &&
          std::ranges::none_of(registry::recoveries_of(cluster.state, volume), is_rival))
        continue;
      return reasons::volume_in_use
          .of("the volume " + volume +
              " is being moved or restored; try again afterwards, or end a restore with `cluster "
              "volumes cancel-restore " +
              volume + "`")
          .with("volume", volume)
          .as(Errc::already_exists);
    }
    std::set<std::string> survivors;
    for (const RecoveredVolume& one : part.volumes) {
      if (one.is_snapshot) survivors.insert(one.backup.holder);
    }
    if (survivors.size() > 1) {
      return reasons::replica_unavailable
          .of("the instances to copy are on different agents; choose others with --copy-from, or "
              "use --replicas rebuild")
          .as(Errc::failed);
    }
    if (!facts.can_serve(AgentId(part.to)))
      return Error{Errc::unsupported, "agent " + part.to + " needs cluster::node_volumes"};
    if (const std::string why = problem_of_target(facts, part, AgentId(part.to)); !why.empty())
      return no_target_error(part, why, part.to);
  }
  return {};
}

Result<void> check_volumes_unchanged(const services::EvacuationFacts& cluster,
                                     const VolumeRecovery& recovery) {
  for (const VolumeRecovery& part : registry::parts_of_recovery(recovery)) {
    for (const std::string& volume : registry::changed_volumes(part)) {
      if (recovery.has_new_name) {
        if (const auto agent = find_name_in_use({cluster.state, *cluster.news.volumes}, volume))
          return volume_exists_error(volume, *agent, "; choose another name");
      } else if (is_being_moved(cluster, part) || has_changed_since_plan(cluster, part, volume)) {
        return volume_changed_error(volume);
      }
    }
  }
  return {};
}

Error source_returned_error(const std::string& agent) {
  return reasons::source_returned.of("agent " + agent + " has returned, and keeps its data")
      .with("agent", agent)
      .as(Errc::failed);
}

Error volume_exists_error(const std::string& volume, const std::string& agent,
                          const std::string& advice) {
  return reasons::volume_exists
      .of("the volume " + volume + (agent.empty() ? " exists" : " is on agent " + agent) + advice)
      .with("volume", volume)
      .with("agent", agent)
      .as(Errc::invalid_argument);
}

}  // namespace cluster::protection
