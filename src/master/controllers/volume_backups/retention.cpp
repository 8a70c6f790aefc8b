#include "master/controllers/volume_backups/retention.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/task/backup_policy.hpp"

namespace cluster::protection {
namespace {

// A document has a limited size. A bucket that forbids deletions usually has a lifecycle rule.
constexpr std::ptrdiff_t refused_removals_max = 20;
constexpr std::ptrdiff_t failed_removals_max = 200;

bool can_restore_now(const BackupFacts& facts, const StoredVolumeBackup& backup) {
  return is_available(facts, backup) &&
         (backup.holder.empty() || facts.can_serve(AgentId(backup.holder)));
}

// S3 has checked an archive when it was written.
bool is_vouched_for(const BackupFacts& facts, const VolumeBackupHistory& history,
                    const StoredVolumeBackup& backup) {
  if (!can_restore_now(facts, backup)) return false;
  if (backup.holder.empty()) return true;
  const HeldBackups::One* found = facts.reported(history, backup);
  return found != nullptr && found->state == VolumeBackupState::sound;
}

// True if nothing is lost by deleting `older` while `newer` exists.
bool supersedes_backup(const VolumeBackupHistory& history, const StoredVolumeBackup& newer,
                       const StoredVolumeBackup& older) {
  const bool is_elsewhere = newer.holder != older.holder;
  if (newer.bytes == 0 && older.bytes > 0) return false;
  if (is_elsewhere && !newer.holder.empty() && newer.holder == history.agent) return false;
  if (is_elsewhere && history.notes.is_unordered) return false;
  if (newer.generation != 0 && newer.generation < older.generation) return false;
  return newer.bypassed_by == older.bypassed_by;
}

bool has_intact_backup(const VolumeBackupHistory& history) {
  return std::ranges::any_of(history.backups, [](const StoredVolumeBackup& one) {
    return one.state != VolumeBackupState::damaged;
  });
}

std::set<std::uint64_t> indispensable_backups(const BackupFacts& facts,
                                              const VolumeBackupHistory& history) {
  std::set<std::uint64_t> numbers;
  std::vector<const StoredVolumeBackup*> vouched;
  for (const StoredVolumeBackup& backup : history.backups) {
    const auto supersedes_it = [&](const StoredVolumeBackup* newer) {
      return supersedes_backup(history, *newer, backup);
    };
    const bool is_first_intact = backup.state != VolumeBackupState::damaged && numbers.empty();
    if (is_first_intact ||
        (!is_damaged(facts, backup) && std::ranges::none_of(vouched, supersedes_it)))
      numbers.insert(backup.number);
    if (is_vouched_for(facts, history, backup)) vouched.push_back(&backup);
  }
  return numbers;
}

// An archive does not return, because a failed deletion may have removed a part of it.
VolumeBackupHistory with_revocable_backups(VolumeBackupHistory history, const BackupFacts& facts) {
  for (const StoredVolumeBackup& one : history.expired) {
    if (!one.is_superseded || one.holder.empty()) continue;
    const VolumeReport* report = facts.reports.of(AgentId(one.holder));
    if (report == nullptr || facts.reported(history, one) != nullptr)
      history.backups.push_back(one);
  }
  std::ranges::sort(history.backups, std::greater(), &StoredVolumeBackup::number);
  follow_states(history, facts);
  return history;
}

std::set<std::uint64_t> indispensable_snapshots(const BackupFacts& facts,
                                                const VolumeBackupHistory& history) {
  std::set<std::uint64_t> numbers = indispensable_backups(facts, history);
  std::set<std::string> companions;
  for (const StoredVolumeBackup& one : history.backups)
    companions.insert(one.with.begin(), one.with.end());
  for (const std::string& key : companions) {
    const auto other = documents::volume_backups.find(facts.state, key);
    numbers.merge(indispensable_backups(facts, with_revocable_backups(other.or_empty(), facts)));
  }
  return numbers;
}

std::uint64_t room_on_holder(const BackupFacts& facts, const std::string& holder) {
  const VolumeReport* report = facts.reports.of(AgentId(holder));
  return report == nullptr ? UINT64_MAX : report->free_bytes.value_or(UINT64_MAX);
}

// True if another volume of its snapshot is being deleted earlier than their policy asks.
bool has_lost_companion(const BackupFacts& facts, const StoredVolumeBackup& backup) {
  return std::ranges::any_of(backup.with, [&](const std::string& key) {
    const auto other = documents::volume_backups.find(facts.state, key);
    return std::ranges::any_of(other.or_empty().expired, [&](const StoredVolumeBackup& one) {
      return one.number == backup.number && one.is_superseded &&
             (one.state == VolumeBackupState::damaged || !other->notes.limited_role.empty() ||
              !other->notes.full_agent.empty() || room_on_holder(facts, one.holder) == 0);
    });
  });
}

bool awaits_freed_space(const VolumeBackupHistory& history, const BackupFacts& facts) {
  const auto is_pending = [&](const StoredVolumeBackup& one) {
    return facts.can_serve(AgentId(one.holder));
  };
  const auto is_unlisted = [&](const HeldBackups::One& one) {
    return find_backup(history, one.number) == nullptr;
  };
  const auto is_behind = [&](const AgentId& holder) {
    const HeldBackups* held = facts.held(holder.value(), history);
    return held != nullptr && std::ranges::any_of(held->backups, is_unlisted);
  };
  return std::ranges::any_of(history.expired, is_pending) ||
         std::ranges::any_of(facts.reports.backup_holders_of(history.volume), is_behind);
}

// It allows for growth by half. A volume that has grown more might not fit even without backups.
bool blocks_next_backup(const VolumeBackupHistory& history, const BackupFacts& facts,
                        const LiveVolume& live) {
  const std::string& holder = history.notes.full_agent;
  if (holder.empty() || holder != history.holder || !takes_backups(live.policy.settings))
    return false;
  std::vector<VolumeBackupHistory> snapshot{history};
  for (const std::string& key : history.backups.front().with)
    snapshot.push_back(documents::volume_backups.find(facts.state, key).or_empty());
  std::uint64_t needed = 0;
  std::uint64_t drafts = 0;
  for (const VolumeBackupHistory& one : snapshot) {
    const HeldBackups* held = facts.held(holder, one);
    if (held == nullptr || one.backups.empty()) continue;
    if (awaits_freed_space(one, facts)) return false;
    needed += one.backups.front().bytes * 3 / 2;
    std::uint64_t draft = held->disk_bytes;
    for (const HeldBackups::One& stored : held->backups) draft -= std::min(draft, stored.bytes);
    drafts += draft;
  }
  const auto next = choose_holder(facts, live, AgentId(holder), {AgentId(holder)});
  return next && room_on_holder(facts, next->value()) < needed &&
         room_on_holder(facts, holder) < needed - std::min(needed, drafts);
}

}  // namespace

void expire_backups(VolumeBackupHistory& history, const BackupFacts& facts, std::uint32_t keep) {
  VolumeBackupHistory all = with_revocable_backups(history, facts);
  const std::set<std::uint64_t> needed = indispensable_snapshots(facts, all);
  history.backups.clear();
  std::uint32_t usable = 0;
  std::uint32_t damaged = 0;
  bool has_successor = false;
  for (StoredVolumeBackup& backup : all.backups) {
    if (backup.is_superseded) {
      if (!needed.contains(backup.number)) continue;
      std::erase_if(history.expired, [&](const auto& one) { return one.number == backup.number; });
      backup.is_left_over = false;
    }
    // Most files of a damaged backup can be rescued by hand, as long as nothing better exists.
    const bool is_wanted = is_damaged(facts, backup)
                               ? !has_successor && damaged++ <= keep
                               : usable < keep && !has_lost_companion(facts, backup);
    backup.is_superseded = !is_wanted && !needed.contains(backup.number);
    (backup.is_superseded ? history.expired : history.backups).push_back(backup);
    if (backup.bypassed_by == 0 && can_restore_now(facts, backup)) usable += 1;
    has_successor |= !all.notes.is_unordered && is_vouched_for(facts, all, backup);
  }
  for (const StoredVolumeBackup& backup : all.backups) {
    CLUSTER_CHECK(!needed.contains(backup.number) || find_backup(history, backup.number) != nullptr,
                  "an indispensable backup stays", history.volume, backup.number);
  }
  CLUSTER_CHECK(has_intact_backup(history) || !has_intact_backup(all),
                "the last intact backup stays", history.volume);
}

bool thin_backups(VolumeBackupHistory& history, const BackupFacts& facts, std::uint32_t keep_min) {
  if (awaits_freed_space(history, facts)) return false;
  const auto count = static_cast<std::uint32_t>(history.backups.size());
  for (std::uint32_t keep = count; keep > keep_min && history.backups.size() == count; --keep)
    expire_backups(history, facts, keep - 1);
  return history.backups.size() < count;
}

void thin_for_room(VolumeBackupHistory& history, const BackupFacts& facts, const LiveVolume* live,
                   bool has_quota) {
  constexpr std::size_t spared_backups = 2;
  if (history.backups.size() <= spared_backups || awaits_freed_space(history, facts)) return;
  const bool is_blocked = live != nullptr && blocks_next_backup(history, facts, *live);
  const std::set<std::uint64_t> needed = indispensable_snapshots(facts, history);
  auto oldest = history.backups.end();
  std::size_t newer = 0;
  for (auto one = history.backups.begin(); one != history.backups.end(); ++one) {
    const bool is_in_the_way = room_on_holder(facts, one->holder) == 0
                                   ? !has_quota
                                   : is_blocked && one->holder == history.holder;
    if (is_in_the_way && newer >= spared_backups && !needed.contains(one->number)) oldest = one;
    if (one->bypassed_by == 0 && can_restore_now(facts, *one)) newer += 1;
  }
  if (oldest == history.backups.end()) return;
  CLUSTER_CHECK(std::cmp_greater_equal(oldest - history.backups.begin(), spared_backups),
                "the newest backups never give way", history.volume, oldest->number);
  oldest->is_superseded = true;
  history.expired.push_back(*oldest);
  // A deleted backup becomes the draft of the next one, which frees nothing for tasks.
  if (room_on_holder(facts, oldest->holder) == 0)
    history.expired.push_back({.holder = oldest->holder});
  history.backups.erase(oldest);
}

void note_keep(VolumeBackupHistory& history, std::uint32_t keep) {
  if (std::exchange(history.notes.keep, keep) <= keep) return;
  for (StoredVolumeBackup& one : history.backups) one.bypassed_by = 0;
  for (StoredVolumeBackup& one : history.expired) one.bypassed_by = 0;
  for (VolumeFork& fork : history.notes.forks) fork.number = 0;
}

void note_removal(VolumeBackupHistory& history, StoredVolumeBackup backup,
                  const std::string& problem, bool is_refused) {
  std::vector<StoredVolumeBackup>& expired = history.expired;
  const auto found = std::ranges::find_if(expired, [&](const StoredVolumeBackup& one) {
    return one.number == backup.number && one.holder == backup.holder;
  });
  if (found == expired.end()) return;
  backup = *found;
  expired.erase(found);
  if (problem.empty()) {
    for (StoredVolumeBackup& one : expired) {
      if (one.secret == backup.secret) one.is_refused = false;
    }
    return;
  }
  history.notes.leftover_problem = problem;
  backup.is_left_over = true;
  backup.is_refused = is_refused;
  const auto is_alike = [&](const StoredVolumeBackup& one) {
    return one.is_left_over && one.is_refused == is_refused;
  };
  if (std::ranges::count_if(expired, is_alike) >=
      (is_refused ? refused_removals_max : failed_removals_max))
    expired.erase(std::ranges::find_if(expired, is_alike));
  expired.push_back(std::move(backup));  // The others have their turn first.
}

}  // namespace cluster::protection
