#include "master/controllers/volume_backups/histories.hpp"

#include <algorithm>
#include <bit>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "api/model/pool.hpp"
#include "api/model/project.hpp"
#include "api/rules/spot.hpp"
#include "base/bytes/sha256.hpp"
#include "cluster/project_names.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::protection {
namespace {

constexpr std::size_t volume_forks_max = 10;
constexpr std::size_t backup_checksum_size_max = 128;

// Two damaged backups in a row point to its disk.
bool damages_backups(const VolumeBackupHistory& history, const AgentId& holder) {
  const auto is_its_damage = [&](const StoredVolumeBackup& one) {
    return one.holder == holder.value() && one.state == VolumeBackupState::damaged;
  };
  return history.backups.size() >= 2 && is_its_damage(history.backups[0]) &&
         is_its_damage(history.backups[1]);
}

// The next backup reuses the space of the draft.
bool lacks_room_for_backup(const BackupFacts& facts, const VolumeBackupHistory& history,
                           const AgentId& holder) {
  const auto room = facts.reports.of(holder)->free_bytes;
  if (!room || history.backups.empty()) return false;
  std::uint64_t draft = 0;
  if (const HeldBackups* held = facts.held(holder.value(), history)) {
    draft = held->disk_bytes;
    for (const HeldBackups::One& one : held->backups) draft -= std::min(draft, one.bytes);
  }
  return *room + draft < history.backups.front().bytes;
}

// An agent may be lost before the history has followed a change that the instance's record has.
bool has_left_its_agent(const VolumeBackupHistory& history, const BackupFacts& facts,
                        const VolumeHome* home) {
  const AgentId agent(history.agent);
  const std::string& id = history.identity.id;
  const bool is_recorded =
      home != nullptr && !home->id.empty() && home->origin == VolumeOrigin::current;
  if (facts.reports.of(agent) == nullptr)
    return is_recorded && home->agent == history.agent && home->id != id;
  const VolumeCopy* copy = facts.reports.find(agent, history.volume);
  if (copy == nullptr || copy->identity.id != id) return true;
  return is_recorded && home->id == id && generation_of(copy->identity, id) < home->generation;
}

void add_volume_fork(VolumeBackupHistory& history, const VolumeFork& fork) {
  std::vector<VolumeFork>& forks = history.notes.forks;
  if (forks.size() >= volume_forks_max) forks.erase(forks.begin());
  forks.push_back(fork);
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

const HeldBackups* BackupFacts::held(const std::string& holder,
                                     const VolumeBackupHistory& history) const {
  const VolumeReport* report = reports.of(AgentId(holder));
  if (report == nullptr) return nullptr;
  const auto found = report->backups.find(key_of_backups(history.volume, history.identity.id));
  return found == report->backups.end() ? nullptr : &found->second;
}

const HeldBackups::One* BackupFacts::reported(const VolumeBackupHistory& history,
                                              const StoredVolumeBackup& backup) const {
  const HeldBackups* all = held(backup.holder, history);
  if (all == nullptr) return nullptr;
  const auto found = std::ranges::find(all->backups, backup.number, &HeldBackups::One::number);
  return found == all->backups.end() ? nullptr : &*found;
}

std::string charged_role(const ClusterState& state, const std::string& volume,
                         const VolumeIdentity& identity) {
  if (!identity.role.empty() && identity.role != all_roles) return identity.role;
  return documents::projects.find(state, project_of_name(volume)).or_empty().role;
}

const VolumeHome* home_of(const ClusterState& state, const VolumeBackupHistory& history) {
  if (!history.instance) return nullptr;
  return find_home(registry::find_service_volumes(state, history.service), *history.instance,
                   history.volume);
}

std::string present_id(const VolumeHome& home) {
  return home.origin == VolumeOrigin::empty ? "" : home.id;
}

void attach_instance(VolumeBackupHistory& history, const ClusterState& state) {
  if (history.instance) return;
  for (const VolumeUse& use : uses_of(state, history.volume, history.identity.role)) {
    const std::string& service = use.job->spec.service;
    const bool owns_name = owner_of_volume(history.volume) == service;
    for (const VolumeHome& home : registry::find_service_volumes(state, service).homes) {
      if (home.volume != history.volume || (home.id != history.identity.id && !owns_name)) continue;
      history.service = service;
      history.instance = home.instance;
      return;
    }
  }
}

void follow_states(VolumeBackupHistory& history, const BackupFacts& facts) {
  for (StoredVolumeBackup& backup : history.backups) {
    const HeldBackups::One* found = facts.reported(history, backup);
    if (found == nullptr) continue;
    backup.state = found->state;
    backup.checksum = found->checksum.substr(0, backup_checksum_size_max);
    if (backup.bytes == 1) backup.bytes = found->bytes;
  }
}

void locate(VolumeBackupHistory& history, const BackupFacts& facts, const LiveVolume* live) {
  follow_states(history, facts);
  note_chosen_copy(history, facts);
  if (live != nullptr) {
    history.volume = live->name;
    history.identity = live->identity;
    history.agent = live->agent.value();
    if (live->uses.empty()) return;
    history.service = live->service;
    history.instance = live->instance;
    return;
  }
  attach_instance(history, facts.state);
  const VolumeHome* home = home_of(facts.state, history);
  if (home != nullptr && home->id == history.identity.id && !home->agent.empty() &&
      home->origin != VolumeOrigin::empty) {
    history.agent = home->agent;
  } else if (has_left_its_agent(history, facts, home)) {
    history.agent.clear();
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

bool is_damaged(const BackupFacts& facts, const StoredVolumeBackup& backup) {
  const auto is_damaged_in = [&](const std::string& key) {
    const auto other = documents::volume_backups.find(facts.state, key);
    const StoredVolumeBackup* same = find_backup(other.or_empty(), backup.number);
    // Otherwise its expiry would make the other volumes' backups look sound, and be revoked.
    for (const StoredVolumeBackup& one : other.or_empty().expired) {
      if (one.number == backup.number && one.is_superseded) same = &one;
    }
    if (same == nullptr) return false;
    const HeldBackups::One* found = facts.reported(*other, *same);
    return (found == nullptr ? same->state : found->state) == VolumeBackupState::damaged;
  };
  return backup.state == VolumeBackupState::damaged ||
         std::ranges::any_of(backup.with, is_damaged_in);
}

bool is_available(const BackupFacts& facts, const StoredVolumeBackup& backup) {
  // A registered agent counts, so that no restore takes older data because a holder is
  // reconnecting.
  const AgentRecord* holder = facts.state.find(AgentId(backup.holder));
  const bool is_there = holder != nullptr && holder->state == AgentRecord::State::registered;
  return (backup.holder.empty() || is_there) && is_whole(facts.state, backup) &&
         !is_damaged(facts, backup);
}

WallTime backed_up_at(const BackupFacts& facts, const VolumeBackupHistory& history) {
  for (const StoredVolumeBackup& backup : history.backups) {
    const bool is_apart = backup.holder.empty() || backup.holder != history.agent;
    if (is_apart && is_available(facts, backup)) return backup.taken_at;
  }
  return {};
}

std::map<std::string, std::uint64_t> backup_space_of(const BackupFacts& facts,
                                                     const VolumeBackupHistory& history) {
  std::map<std::string, std::uint64_t> space;
  for (const auto* list : {&history.backups, &history.expired}) {
    for (const StoredVolumeBackup& one : *list) {
      if (!facts.is_gone(AgentId(one.holder))) space[one.holder] += one.bytes;
    }
  }
  for (const AgentId& holder : facts.reports.backup_holders_of(history.volume)) {
    const HeldBackups* held = facts.held(holder.value(), history);
    if (held != nullptr && held->disk_bytes != 0) space[holder.value()] = held->disk_bytes;
  }
  return space;
}

void note_problem(VolumeBackupHistory& history, VolumeBackupObstacle obstacle, std::string text) {
  history.problem = std::move(text);
  history.notes.obstacle = obstacle;
  history.notes.full_agent.clear();
}

// The earlier holder may have a draft.
void change_holder(VolumeBackupHistory& history, const std::string& holder) {
  const std::string before = std::exchange(history.holder, holder);
  if (before != holder && !before.empty() &&
      std::ranges::count(history.expired, before, &StoredVolumeBackup::holder) == 0)
    history.expired.push_back({.holder = before});
}

void note_restore(VolumeBackupHistory& history, const RecoveredVolume& restored,
                  const std::string& agent) {
  const std::uint64_t generation = restored.identity.generation;
  if (history.restored < generation) {
    const std::uint64_t number = restored.origin.empty() ? restored.backup.number : 0;
    const StoredVolumeBackup* source = find_backup(history, number);
    const std::uint64_t resumed = source == nullptr ? 0 : source->bypassed_by;
    for (StoredVolumeBackup& one : history.backups) {
      if (one.number <= number && one.bypassed_by == resumed) one.bypassed_by = 0;
      if (number != 0 && one.number > number && one.bypassed_by == 0) one.bypassed_by = generation;
    }
    // A copy from before the backup's generation has parted from it at an unknown time.
    const std::uint64_t known = history.identity.generation;
    const std::uint64_t saved = number == 0 ? 0 : restored.backup.generation;
    if (known < saved) add_volume_fork(history, {.replaced = known, .generation = saved});
    add_volume_fork(history, {.replaced = std::min(std::max(known, saved), generation - 1),
                              .generation = generation,
                              .number = number,
                              .taken_at = restored.backup.taken_at});
  }
  history.volume = restored.volume;
  history.identity = restored.identity;
  history.agent = agent;
  history.restored = generation;
  note_problem(history, VolumeBackupObstacle::none, "");
}

// A move and a restore keep the id.
bool awaits_chosen_copy(const VolumeHome* home) {
  return home != nullptr && home->origin == VolumeOrigin::chosen && home->id.empty();
}

void note_chosen_copy(VolumeBackupHistory& history, const BackupFacts& facts) {
  const VolumeHome* home = home_of(facts.state, history);
  if (!awaits_chosen_copy(home) ||
      std::ranges::count(history.notes.forks, home->generation, &VolumeFork::generation) > 0)
    return;
  const VolumeCopy* copy = facts.reports.find(AgentId(home->agent), history.volume);
  if (copy == nullptr || copy->identity.id != history.identity.id) return;
  const std::uint64_t chosen = generation_of(copy->identity, copy->identity.id);
  if (chosen >= history.identity.generation) return;
  // The fork leaves no copy behind. It marks the backups that are recorded later.
  VolumeFork fork{.replaced = home->generation,
                  .generation = home->generation,
                  .number = 1,
                  .taken_at = WallTime(WallTime::duration(1))};
  for (StoredVolumeBackup& one : history.backups) {
    if (one.generation <= chosen) {
      fork.number = std::max(fork.number, one.number);
    } else if (one.bypassed_by == 0) {
      one.bypassed_by = home->generation;
    }
  }
  add_volume_fork(history, fork);
}

void expire_all(VolumeBackupHistory& history) {
  std::erase_if(history.expired, [](const StoredVolumeBackup& one) { return one.is_refused; });
  history.expired.insert(history.expired.end(), history.backups.begin(), history.backups.end());
  for (StoredVolumeBackup& one : history.expired) one.is_superseded = false;
  history.backups.clear();
  history.notes.missing_at = {};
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
  const auto history = documents::volume_backups.find(facts.state, volume.key());
  const auto drawbacks = [&](const AgentRecord& agent) {
    return std::tuple(failed.contains(agent.id) || damages_backups(history.or_empty(), agent.id),
                      lacks_room_for_backup(facts, history.or_empty(), agent.id),
                      agent.hostname == own_host, jobs::is_spot(agent), agent.id != present);
  };
  if (const AgentRecord* known = facts.state.find(present);
      known != nullptr && suits(*known) &&
      drawbacks(*known) == std::tuple(false, false, false, false, false))
    return present;
  // The hash spreads the volumes over the agents with similar room.
  const auto rank_of = [&](const AgentRecord& agent) {
    const std::uint64_t room = facts.reports.of(agent.id)->free_bytes.value_or(0);
    return std::tuple(drawbacks(agent), agent.attributes.contains(pool_attribute),
                      std::countl_zero(room), sha256_hex(volume.name + agent.id.value()));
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
          : "agent " + wanted +
                " is not connected, lacks cluster::node_volumes, or has the volume itself"};
}

}  // namespace cluster::protection
