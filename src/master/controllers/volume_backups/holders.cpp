#include "master/controllers/volume_backups/holders.hpp"

#include <algorithm>
#include <utility>

#include "base/field_json.hpp"
#include "base/task/backup_policy.hpp"
#include "base/task/spec_rules.hpp"
#include "master/state/resumption.hpp"

namespace cluster::protection {
namespace {

// The leader counts on from a number, and prints it as a time: this is in the year 9999.
constexpr std::uint64_t backup_number_max = 253'400'000'000'000;

// It is stored in a document of its own, beside the history.
struct AdoptedCount {
  std::uint32_t keep = 0;  // The setting that it overrides. 0: there has been no policy yet.
  std::uint32_t count = 0;
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  CLUSTER_FIELDS(keep, count)
  friend bool operator==(const AdoptedCount&, const AdoptedCount&) = default;
};

Result<AdoptedCount> parse_adopted_count(std::string_view json) {
  return fields::read_with_newer<AdoptedCount>(json, "the number of adopted backups");
}
std::string adopted_count_text(const AdoptedCount& one) { return fields::text_with_newer(one); }

constexpr DocumentKind<AdoptedCount> adopted_counts{
    .prefix = "adopted-backups/", .decode = parse_adopted_count, .encode = adopted_count_text};
// No policy keeps more.
constexpr std::size_t adopted_count_max = 100;

bool has_held_backup(const HeldBackups& held, std::uint64_t number) {
  return std::ranges::count(held.backups, number, &HeldBackups::One::number) > 0;
}

// The volumes of a snapshot have the same number. A holder that was interrupted may lack some, so
// those of the previous snapshot count too.
std::vector<std::string> companions_of_adopted(const VolumeBackupHistory& history,
                                               const VolumeReport& report, std::uint64_t number) {
  std::set<std::string> keys;
  for (const auto& [key, held] : report.backups) {
    if (has_held_backup(held, number)) keys.insert(key);
  }
  const auto previous =
      std::ranges::find_if(history.backups, [&](const auto& one) { return one.number < number; });
  if (previous != history.backups.end()) keys.insert(previous->with.begin(), previous->with.end());
  keys.erase(key_of_backups(history.volume, history.identity.id));
  return {keys.begin(), keys.end()};
}

void adopt_backup(VolumeBackupHistory& history, const BackupFacts& facts, const AgentId& holder,
                  const HeldBackups::One& found) {
  const auto is_it = [&](const StoredVolumeBackup& one) { return one.number == found.number; };
  if (found.number == 0 || found.number > backup_number_max ||
      std::ranges::any_of(history.expired, is_it))
    return;
  if (const auto known = std::ranges::find_if(history.backups, is_it);
      known != history.backups.end()) {
    // Its machine has joined again, as another agent.
    if (!known->holder.empty() && facts.is_gone(AgentId(known->holder)))
      known->holder = holder.value();
    return;
  }
  StoredVolumeBackup backup{
      .number = found.number,
      .taken_at = WallTime(WallTime::duration(static_cast<std::int64_t>(found.number))),
      .holder = holder.value(),
      .bytes = found.bytes,
      .with = companions_of_adopted(history, *facts.reports.of(holder), found.number)};
  // The holder tells only the generation of its newest backup, and no earlier one has a higher.
  backup.generation = facts.held(holder.value(), history)->identity.generation;
  insert_adopted(history, std::move(backup));
}

}  // namespace

std::uint64_t generation_that_bypasses(const VolumeBackupHistory& history,
                                       const StoredVolumeBackup& backup) {
  for (const VolumeFork& fork : history.notes.forks) {
    if (fork.number != 0 && backup.number > fork.number && backup.generation < fork.generation)
      return fork.generation;
  }
  return 0;
}

void insert_adopted(VolumeBackupHistory& history, StoredVolumeBackup backup) {
  backup.bypassed_by = generation_that_bypasses(history, backup);
  history.notes.is_unordered |= std::ranges::any_of(
      history.backups, [&](const auto& one) { return one.holder != backup.holder; });
  const auto older = std::ranges::find_if(
      history.backups, [&](const auto& one) { return one.number < backup.number; });
  if (older == history.backups.begin() && backup.taken_at >= history.notes.missing_at)
    history.notes.missing_at = {};
  history.backups.insert(older, std::move(backup));
}

void forget_missing(VolumeBackupHistory& history,
                    const std::function<bool(const StoredVolumeBackup&)>& is_missing) {
  if (!history.backups.empty() && is_missing(history.backups.front()))
    history.notes.missing_at = std::max(history.notes.missing_at, history.backups.front().taken_at);
  std::erase_if(history.backups, is_missing);
}

std::map<std::string, VolumeBackupHistory> histories_of_holders(const BackupFacts& facts,
                                                                const std::string& volume) {
  std::map<std::string, VolumeBackupHistory> all;
  if (!rules::is_scoped_id(volume)) return all;
  const std::string prefix = key_of_backups(volume);
  for (const AgentId& holder : facts.reports.backup_holders_of(volume)) {
    if (!facts.can_serve(holder)) continue;
    const auto& backups = facts.reports.of(holder)->backups;
    for (auto at = backups.lower_bound(prefix);
         at != backups.end() && at->first.starts_with(prefix); ++at) {
      const HeldBackups& held = at->second;
      // Without its role, every team could restore it.
      if (held.volume == volume && !held.has_only_id && rules::is_scoped_id(held.identity.id) &&
          at->first == prefix + held.identity.id)
        all[at->first] = {.volume = volume, .identity = held.identity};
    }
  }
  return all;
}

void follow_holders(VolumeBackupHistory& history, const BackupFacts& facts,
                    const std::set<std::uint64_t>& unsettled) {
  const std::string key = key_of_backups(history.volume, history.identity.id);
  for (const AgentId& holder : facts.reports.backup_holders_of(history.volume)) {
    const auto& backups = facts.reports.of(holder)->backups;
    if (!facts.can_serve(holder) || !backups.contains(key)) continue;
    for (const HeldBackups::One& one : backups.at(key).backups) {
      if (!unsettled.contains(one.number)) adopt_backup(history, facts, holder, one);
    }
  }
  const auto is_missing = [&](const StoredVolumeBackup& one) {
    const VolumeReport* report = facts.reports.of(AgentId(one.holder));
    return report != nullptr && report->stores_backups && !unsettled.contains(one.number) &&
           facts.reported(history, one) == nullptr;
  };
  forget_missing(history, is_missing);
  follow_states(history, facts);
}

std::optional<ClusterCommand> protect_adopted(const ClusterState& state,
                                              const VolumeBackupHistory& known,
                                              const VolumeBackupHistory& followed) {
  const std::string key = key_of_backups(followed.volume, followed.identity.id);
  const auto stored = adopted_counts.find(state, key);
  if (registry::restored_at(state) == 0 || stored.is_foreign()) return std::nullopt;
  AdoptedCount next = stored.or_empty();
  // The volume's own agent may connect later than the holder.
  const VolumeBackupPolicy policy =
      policy_of(state, uses_of(state, followed.volume, followed.identity.role)).settings;
  if (takes_backups(policy)) {
    if (next.keep != 0 && next.keep != policy.keep) next.count = 0;
    next.keep = policy.keep;
  }
  const auto is_new = [&](const StoredVolumeBackup& one) {
    return find_backup(known, one.number) == nullptr;
  };
  if (std::ranges::any_of(followed.backups, is_new)) {
    next.count =
        std::max(next.count,
                 static_cast<std::uint32_t>(std::min(followed.backups.size(), adopted_count_max)));
  }
  if (followed.backups.empty() || next.count <= next.keep) {
    if (!stored.exists()) return std::nullopt;
    return RemoveDocument{adopted_counts.name_of(key), stored.revision()};
  }
  if (next == stored.or_empty()) return std::nullopt;
  return adopted_counts.write(key, next, stored.revision());
}

std::uint32_t backups_to_keep(const ClusterState& state, const VolumeBackupHistory& history,
                              std::uint32_t keep) {
  const auto stored =
      adopted_counts.find(state, key_of_backups(history.volume, history.identity.id));
  return std::max(keep, stored.or_empty().count);
}

}  // namespace cluster::protection
