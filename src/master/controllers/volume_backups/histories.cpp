#include "master/controllers/volume_backups/histories.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "api/model/pool.hpp"
#include "api/rules/spot.hpp"
#include "base/bytes/sha256.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::protection {
namespace {

bool is_last_with_files(const VolumeBackupHistory& history, std::uint64_t number) {
  const auto found =
      std::ranges::find_if(history.backups, [](const auto& one) { return one.bytes > 0; });
  return found != history.backups.end() && found->number == number;
}

ListedVolume listed(const BackupFacts& facts, const VolumeBackupHistory& history) {
  const std::string& role = history.identity.role;
  VolumeProtection row{
      .name = history.volume,
      .id = history.identity.id,
      .agent = history.agent,
      .service = history.service,
      .instance = history.instance,
      .policy = policy_of(facts.state, uses_of(facts.state, history.volume, role)).settings,
      .backed_up_at = backed_up_at(facts, history),
      .problem = history.problem};
  for (const StoredVolumeBackup& backup : history.backups) {
    row.points.push_back({.taken_at = backup.taken_at,
                          .place = backup.holder.empty() ? backup.file : backup.holder,
                          .bytes = backup.bytes,
                          .sent_bytes = backup.sent_bytes,
                          .is_available = is_available(facts, backup)});
  }
  return {std::move(row), role};
}

// Adds the volumes without backups whose instances wait for an agent that is not connected.
void add_silent_homes(const BackupFacts& facts, std::map<std::string, VolumeBackupHistory>& all) {
  for (const auto& volumes : documents::volumes.all(facts.state)) {
    for (const VolumeHome& home : volumes->homes) {
      if (home.agent.empty() || facts.reports.of(AgentId(home.agent)) != nullptr ||
          uses_of(facts.state, home.volume, home.role).empty())
        continue;
      all.try_emplace(key_of_backups(home.volume, home.id),
                      VolumeBackupHistory{.volume = home.volume,
                                          .identity = {.id = home.id, .role = home.role},
                                          .agent = home.agent,
                                          .service = volumes->service,
                                          .instance = home.instance});
    }
  }
}

}  // namespace

bool BackupFacts::can_serve(const AgentId& agent) const {
  const VolumeReport* report = reports.of(agent);
  return report != nullptr && report->stores_backups && !is_gone(agent);
}

bool BackupFacts::is_gone(const AgentId& agent) const {
  const AgentRecord* record = state.find(agent);
  return record == nullptr || record->state == AgentRecord::State::gone;
}

const VolumeHome* home_of(const ClusterState& state, const VolumeBackupHistory& history) {
  if (!history.instance) return nullptr;
  return find_home(registry::find_service_volumes(state, history.service), *history.instance,
                   history.volume);
}

void locate(VolumeBackupHistory& history, const BackupFacts& facts, const LiveVolume* live) {
  if (live != nullptr) {
    history.volume = live->name;
    history.identity = live->identity;
    history.agent = live->agent.value();
    if (live->uses.empty()) return;
    history.service = live->service;
    history.instance = live->instance;
    return;
  }
  const VolumeHome* home = home_of(facts.state, history);
  if (home != nullptr && home->id == history.identity.id && !home->agent.empty() &&
      home->origin != VolumeOrigin::empty) {
    history.agent = home->agent;
  } else if (const AgentId agent(history.agent); facts.reports.of(agent) != nullptr) {
    const VolumeCopy* copy = facts.reports.find(agent, history.volume);
    if (copy == nullptr || copy->identity.id != history.identity.id) history.agent.clear();
  }
}

const LiveVolume* find_live(const std::vector<LiveVolume>& volumes, const std::string& id) {
  const auto found =
      std::ranges::find_if(volumes, [&](const LiveVolume& one) { return one.identity.id == id; });
  return found == volumes.end() ? nullptr : &*found;
}

const StoredVolumeBackup* find_backup(const VolumeBackupHistory& history, std::uint64_t number) {
  const auto found = std::ranges::find(history.backups, number, &StoredVolumeBackup::number);
  return found == history.backups.end() ? nullptr : &*found;
}

bool is_whole(const ClusterState& state, const StoredVolumeBackup& backup) {
  return std::ranges::all_of(backup.with, [&](const std::string& key) {
    const auto other = documents::volume_backups.find(state, key);
    const bool were_removed =
        !other || other->backups.empty() || other->backups.back().number > backup.number;
    return were_removed || find_backup(*other, backup.number) != nullptr;
  });
}

bool is_available(const BackupFacts& facts, const StoredVolumeBackup& backup) {
  // A registered agent counts, so that no restore takes older data because a holder is
  // reconnecting.
  const AgentRecord* holder = facts.state.find(AgentId(backup.holder));
  const bool is_there = holder != nullptr && holder->state == AgentRecord::State::registered;
  return (backup.holder.empty() || is_there) && is_whole(facts.state, backup);
}

WallTime backed_up_at(const BackupFacts& facts, const VolumeBackupHistory& history) {
  for (const StoredVolumeBackup& backup : history.backups) {
    const bool is_apart = backup.holder.empty() || backup.holder != history.agent;
    if (is_apart && is_available(facts, backup)) return backup.taken_at;
  }
  return {};
}

void expire_backups(VolumeBackupHistory& history, const ClusterState& state, std::uint32_t keep) {
  std::vector<StoredVolumeBackup> kept;
  std::uint32_t whole = 0;
  for (const StoredVolumeBackup& backup : history.backups) {
    const auto is_needed_by = [&](const std::string& key) {
      return is_last_with_files(documents::volume_backups.find(state, key).or_empty(),
                                backup.number);
    };
    const bool has_last_files = is_last_with_files(history, backup.number) ||
                                std::ranges::any_of(backup.with, is_needed_by);
    (whole < keep || has_last_files ? kept : history.expired).push_back(backup);
    if (is_whole(state, backup)) whole += 1;
  }
  history.backups = std::move(kept);
}

Result<AgentId> choose_holder(const BackupFacts& facts, const LiveVolume& volume,
                              const AgentId& present, const std::set<AgentId>& failed) {
  const std::string& wanted = volume.policy.settings.to;
  const auto suits = [&](const AgentRecord& agent) {
    if (agent.id == volume.agent || !facts.can_serve(agent.id)) return false;
    if (!wanted.empty()) return agent.id.value() == wanted || agent.hostname == wanted;
    return agent.service == AgentRecord::Service::active;
  };
  const std::string& own_host = facts.state.find(volume.agent)->hostname;
  const auto drawbacks = [&](const AgentRecord& agent) {
    return std::tuple(failed.contains(agent.id), agent.hostname == own_host, jobs::is_spot(agent),
                      agent.id != present);
  };
  if (const AgentRecord* known = facts.state.find(present);
      known != nullptr && suits(*known) &&
      drawbacks(*known) == std::tuple(false, false, false, false))
    return present;
  // The hash spreads the volumes evenly.
  const auto rank_of = [&](const AgentRecord& agent) {
    return std::tuple(drawbacks(agent), agent.attributes.contains(pool_attribute),
                      sha256_hex(volume.name + agent.id.value()));
  };
  const AgentRecord* best = nullptr;
  for (const auto& [id, agent] : facts.state.agents()) {
    if (suits(agent) && (best == nullptr || rank_of(agent) < rank_of(*best))) best = &agent;
  }
  if (best != nullptr) return best->id;
  return Error{
      Errc::not_found,
      wanted.empty()
          ? "no other agent of this version is in service with the feature \"volumes\"; add one, "
            "or back up to S3"
          : "agent " + wanted + " is not connected, needs an upgrade, or has the volume itself"};
}

std::vector<ListedVolume> list_protection(const BackupFacts& facts) {
  std::map<std::string, VolumeBackupHistory> all;
  for (const auto& history : documents::volume_backups.all(facts.state))
    locate(all[history.key()] = *history, facts, nullptr);
  std::set<std::string> names;
  for (const auto& [agent, report] : facts.reports.all()) {
    for (const auto& [name, copy] : report->copies) names.insert(name);
  }
  for (const std::string& name : names) {
    for (const LiveVolume& live : live_volumes(facts.state, facts.reports, name)) {
      if (!live.uses.empty() || all.contains(live.key())) locate(all[live.key()], facts, &live);
    }
  }
  add_silent_homes(facts, all);
  std::vector<ListedVolume> rows;
  rows.reserve(all.size());
  for (const auto& [key, history] : all) rows.push_back(listed(facts, history));
  return rows;
}

}  // namespace cluster::protection
