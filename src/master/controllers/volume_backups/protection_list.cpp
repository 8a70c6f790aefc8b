#include "master/controllers/volume_backups/protection_list.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "api/rules/archive_rows.hpp"
#include "base/task/backup_policy.hpp"
#include "master/controllers/volume_backups/archives.hpp"
#include "master/jobs/colocations.hpp"
#include "master/needed_volumes.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/task_volumes.hpp"
#include "master/volume_generations.hpp"

namespace cluster::protection {
namespace {

// The free bytes of the agents in service, the most first.
using RestoreRooms = std::multimap<std::uint64_t, std::string, std::greater<>>;

RestoreRooms restore_rooms_of(const BackupFacts& facts) {
  RestoreRooms rooms;
  for (const auto& [agent, report] : facts.reports.all()) {
    if (facts.can_serve(agent) && facts.state.find(agent)->service == AgentRecord::Service::active)
      rooms.emplace(report->free_bytes.value_or(UINT64_MAX), agent.value());
  }
  return rooms;
}

// Without any other agent, it is a machine that is missing, and not room.
bool lacks_restore_room(const BackupFacts& facts, const VolumeBackupHistory& history,
                        const RestoreRooms& rooms) {
  const auto best =
      std::ranges::find_if(rooms, [&](const auto& one) { return one.second != history.agent; });
  const auto newest = std::ranges::find_if(
      history.backups, [&](const StoredVolumeBackup& one) { return is_available(facts, one); });
  if (history.agent.empty() || best == rooms.end() || newest == history.backups.end()) return false;
  std::uint64_t bytes = newest->bytes;
  for (const std::string& key : newest->with) {
    const auto other = documents::volume_backups.find(facts.state, key);
    if (const auto* same = find_backup(other.or_empty(), newest->number)) bytes += same->bytes;
  }
  return best->first < bytes;
}

VolumeBackupSpace space_on_holder(const BackupFacts& facts, const std::string& holder,
                                  std::uint64_t bytes) {
  VolumeBackupSpace space{.agent = holder, .bytes = bytes};
  if (const AgentRecord* agent = facts.state.find(AgentId(holder)))
    space.hostname = agent->hostname;
  if (const VolumeReport* report = facts.reports.of(AgentId(holder)))
    space.free_bytes = report->free_bytes;
  return space;
}

VolumeRecoveryPoint point_of_backup(const BackupFacts& facts, const StoredVolumeBackup& backup) {
  const AgentId holder(backup.holder);
  const AgentRecord* agent = facts.state.find(holder);
  return {.taken_at = backup.taken_at,
          .place = holder.empty() ? backup.file : backup.holder,
          .bytes = backup.bytes,
          .sent_bytes = backup.sent_bytes,
          .is_available = is_available(facts, backup),
          .state = is_damaged(facts, backup) ? VolumeBackupState::damaged : backup.state,
          .checksum = backup.checksum,
          .hostname = agent == nullptr ? "" : agent->hostname,
          .is_holder_away = !facts.is_gone(holder) && !facts.can_serve(holder),
          .is_holder_gone = !holder.empty() && facts.is_gone(holder),
          .is_bypassed = backup.bypassed_by != 0};
}

std::vector<ReturnedVolumeCopy> returned_copies_of(const BackupFacts& facts,
                                                   const VolumeBackupHistory& history) {
  std::vector<ReturnedVolumeCopy> copies;
  std::set<std::string> chosen;  // An operator has gone back to these, and no task has started yet.
  for (const VolumeHome& home :
       registry::find_service_volumes(facts.state, history.service).homes) {
    if (home.volume == history.volume && home.origin == VolumeOrigin::chosen)
      chosen.insert(home.agent);
  }
  for (const auto& [agent, copy] : facts.reports.copies_of(history.volume)) {
    const VolumeFork* fork = master::find_fork(history, copy->identity);
    if (fork == nullptr || !copy->exists || chosen.contains(agent.value())) continue;
    // Without an instance, no other record says that the volume's own copy is stale.
    const bool is_stranded = !history.instance && master::is_undated_fork(*fork);
    if (agent.value() != history.agent || is_stranded)
      copies.push_back({agent.value(), fork->taken_at});
  }
  return copies;
}

// For backups in S3, `no_holder` means only that the bucket has yet to be listed.
void note_unlisted_archives(const BackupFacts& facts, const VolumeBackupHistory& history,
                            VolumeProtection& row) {
  if (!is_backed_up_in_s3(row)) return;
  if (const auto checked = check_archives_listed(facts.state, history); !checked) {
    row.problem = checked.error().context;
    row.obstacle = VolumeBackupObstacle::no_holder;
  } else if (row.obstacle == VolumeBackupObstacle::no_holder) {
    row.obstacle = VolumeBackupObstacle::failed;
  }
}

ListedVolume listed(const BackupFacts& facts, const VolumeBackupHistory& history) {
  const std::string& role = history.identity.role;
  const VolumeBackupNotes& notes = history.notes;
  VolumeProtection row{
      .name = history.volume,
      .id = history.identity.id,
      .agent = history.agent,
      .service = history.service,
      .instance = history.instance,
      .policy = policy_of(facts.state, uses_of(facts.state, history.volume, role)).settings,
      .backed_up_at = backed_up_at(facts, history),
      .problem = history.problem,
      .limited_role = notes.limited_role,
      .missing_at = notes.missing_at,
      .returned = returned_copies_of(facts, history)};
  if (!row.problem.empty()) {
    row.obstacle = std::max(notes.obstacle, VolumeBackupObstacle::failed);
    row.full_agent = notes.full_agent;
  }
  for (const StoredVolumeBackup& backup : history.backups)
    row.points.push_back(point_of_backup(facts, backup));
  note_unlisted_archives(facts, history, row);
  for (const auto& [holder, bytes] : backup_space_of(facts, history))
    row.space.push_back(space_on_holder(facts, holder, bytes));
  for (const StoredVolumeBackup& one : history.expired) {
    if (one.is_left_over) {
      row.leftovers.push_back({one.holder + one.file, one.bytes, one.is_refused});
      row.leftover_problem = notes.leftover_problem;
    } else if (one.holder.empty() || facts.can_serve(AgentId(one.holder))) {
      row.removals += 1;
    }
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
      all.try_emplace(key_of_backups(home.volume, present_id(home)),
                      VolumeBackupHistory{.volume = home.volume,
                                          .identity = {.id = present_id(home), .role = home.role},
                                          .agent = home.agent,
                                          .service = volumes->service,
                                          .instance = home.instance});
    }
  }
}

// Adds the volumes that only a group records, whose agent was lost before their first backup.
void add_silent_groups(const BackupFacts& facts, std::map<std::string, VolumeBackupHistory>& all) {
  std::set<std::string> names = scheduled_volumes_in(facts.state, std::nullopt);
  for (const auto& [key, history] : all) {
    if (!history.agent.empty()) names.erase(history.volume);
  }
  for (const std::string& name : names) {
    const AgentId agent = jobs::find_volume_agent(facts.state, name);
    if (facts.is_gone(agent) || facts.reports.of(agent) != nullptr) continue;
    for (const VolumeUse& use : uses_of(facts.state, name, "")) {
      const std::string role(role_of(use.job->spec.stages[use.stage]));
      all.try_emplace(
          key_of_backups(name),
          VolumeBackupHistory{.volume = name, .identity = {.role = role}, .agent = agent.value()});
    }
  }
}

// Adds the other volumes of absent agents, so that no replacement gives them up unnoticed.
void add_silent_others(const BackupFacts& facts, const std::vector<master::NeededVolume>& volumes,
                       std::map<std::string, VolumeBackupHistory>& all) {
  std::set<std::pair<std::string, std::string>> known;
  for (const auto& [key, history] : all) known.emplace(history.volume, history.agent);
  for (const master::NeededVolume& one : volumes) {
    if (one.has_instance || facts.reports.of(one.agent) != nullptr ||
        known.contains({one.name, one.agent.value()}))
      continue;
    all.try_emplace(key_of_backups(one.name), VolumeBackupHistory{.volume = one.name,
                                                                  .identity = {.role = one.role},
                                                                  .agent = one.agent.value()});
  }
}

}  // namespace

std::vector<ListedVolume> list_protection(const BackupFacts& facts) {
  std::map<std::string, VolumeBackupHistory> all;
  for (const auto& history : documents::volume_backups.all(facts.state))
    locate(all[history.key()] = *history, facts, nullptr);
  const std::vector<master::NeededVolume> needed = master::needed_volumes(facts.state);
  std::map<std::pair<std::string, std::string>, std::string> users;
  for (const master::NeededVolume& one : needed) users[{one.name, one.agent.value()}] = one.user;
  std::set<std::string> names;
  std::set<std::string> scheduled;
  for (const auto& [agent, report] : facts.reports.all()) {
    for (const auto& [name, copy] : report->copies) names.insert(name);
  }
  for (const std::string& name : names) {
    for (const LiveVolume& live : live_volumes(facts.state, facts.reports, name)) {
      if (!live.uses.empty() || all.contains(live.key()) ||
          users.contains({name, live.agent.value()}))
        locate(all[live.key()], facts, &live);
      if (takes_backups(live.policy.settings) && !registry::is_fenced(facts.state.tables(), name))
        scheduled.insert(live.key());
    }
  }
  add_silent_homes(facts, all);
  add_silent_groups(facts, all);
  add_silent_others(facts, needed, all);
  add_silent_others(facts, master::recorded_volumes(facts.state, facts.reports), all);
  std::vector<ListedVolume> rows;
  rows.reserve(all.size());
  const RestoreRooms rooms = restore_rooms_of(facts);
  for (const auto& [key, history] : all) {
    VolumeProtection& row = rows.emplace_back(listed(facts, history)).row;
    row.is_scheduled = scheduled.contains(key);
    row.needed_by = users[{row.name, row.agent}];
    row.lacks_restore_room = lacks_restore_room(facts, history, rooms);
  }
  return rows;
}

std::vector<VolumeBackupSpace> list_backup_space(const BackupFacts& facts,
                                                 const std::vector<VolumeProtection>& volumes,
                                                 bool shows_all) {
  std::map<std::string, std::uint64_t> sums;
  for (const VolumeProtection& volume : volumes) {
    for (const VolumeBackupSpace& one : volume.space) sums[one.agent] += one.bytes;
  }
  if (shows_all) {
    for (const auto& [agent, report] : facts.reports.all()) {
      std::uint64_t bytes = 0;
      for (const auto& [key, held] : report->backups) bytes += held.disk_bytes;
      if (facts.can_serve(agent)) sums[agent.value()] = std::max(sums[agent.value()], bytes);
    }
  }
  std::vector<VolumeBackupSpace> rows;
  rows.reserve(sums.size());
  for (const auto& [agent, bytes] : sums) rows.push_back(space_on_holder(facts, agent, bytes));
  return rows;
}

}  // namespace cluster::protection
