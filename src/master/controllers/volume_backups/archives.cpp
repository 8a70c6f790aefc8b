#include "master/controllers/volume_backups/archives.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/field_json.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/backup_policy.hpp"
#include "master/controllers/volume_backups/backup_choice.hpp"
#include "master/controllers/volume_backups/holders.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/resumption.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::protection {
namespace {

TypedDocument<ArchiveListing> listing_of(const ClusterState& state,
                                         const VolumeBackupHistory& history) {
  return archive_listings.find(state, key_of_backups(history.volume, history.identity.id));
}

std::string directory_of_archive(const StoredVolumeBackup& archive) {
  return archive.file.substr(0, archive.file.rfind('/') + 1);
}

bool has_same_number(const std::vector<StoredVolumeBackup>& list, const StoredVolumeBackup& one) {
  return std::ranges::count(list, one.number, &StoredVolumeBackup::number) > 0;
}

Result<void> check_own_archives(const ClusterState& state, const VolumeBackupHistory& history) {
  const auto place = archive_place_of(state, history);
  if (!place || !place->is_awaited) return {};
  const std::string problem = listing_of(state, history).or_empty().problem;
  return (problem.empty() ? reasons::backups_awaited : reasons::s3_failed)
      .of(place->cause.directory + " may have newer backups of " + history.volume +
          (problem.empty() ? ", and is being listed" : ", but cannot be listed: " + problem))
      .with("volume", history.volume)
      .as(Errc::failed);
}

void follow_archives(VolumeBackupHistory& history, const FoundArchives& found) {
  for (const StoredVolumeBackup& one : found.present) {
    if (!has_same_number(history.backups, one) && !has_same_number(history.expired, one))
      insert_adopted(history, one);
  }
  forget_missing(
      history, [&](const StoredVolumeBackup& one) { return has_same_number(found.missing, one); });
}

bool would_have_expired(const VolumeBackupHistory& history, const StoredVolumeBackup& archive) {
  // A user has removed all backups.
  if (history.backups.empty()) return history.notes.missing_at == WallTime();
  const auto is_newer = [&](const StoredVolumeBackup& one) { return one.number > archive.number; };
  return std::cmp_greater_equal(std::ranges::count_if(history.backups, is_newer),
                                std::max(history.notes.keep, 1U));
}

}  // namespace

Result<ArchiveListing> parse_archive_listing(std::string_view json) {
  return fields::read_with_newer<ArchiveListing>(json, "the listing of archives");
}

std::string archive_listing_text(const ArchiveListing& one) { return fields::text_with_newer(one); }

bool ArchivePlace::has(const StoredVolumeBackup& backup) const {
  return backup.holder.empty() && directory_of_archive(backup) == cause.directory &&
         backup.secret == cause.secret;
}

std::optional<ArchivePlace> archive_place_of(const ClusterState& state,
                                             const VolumeBackupHistory& history) {
  const auto stored = listing_of(state, history);
  if (history.identity.id.empty() || stored.is_foreign()) return std::nullopt;
  const ArchiveListing& listing = stored.or_empty();
  const auto& known = history.backups.empty() ? listing.missing : history.backups;
  const auto [policy, is_confined] =
      policy_of(state, uses_of(state, history.volume, history.identity.role));
  ArchivePlace place;
  if (takes_backups(policy) && backs_up_to_s3(policy)) {
    place.cause = {policy.to + (policy.to.ends_with('/') ? "" : "/"), policy.credentials_secret};
    place.is_confined = is_confined;
  } else if (!known.empty() && !known.front().file.empty()) {
    place.cause = {directory_of_archive(known.front()), known.front().secret};
    place.is_confined = known.front().is_confined;
  } else {
    return std::nullopt;
  }
  place.cause.restored_at = registry::restored_at(state);
  place.cause.missed_by = listing.missed_by;
  place.is_awaited = place.cause.restored_at == 0 ? listing.missed_by != listing.done.missed_by
                                                  : place.cause != listing.done;
  return place;
}

bool awaits_archives(const ClusterState& state, const VolumeBackupHistory& history) {
  const auto place = archive_place_of(state, history);
  return place && place->is_awaited;
}

bool expects_archives(const ClusterState& state, const VolumeBackupHistory& history) {
  const auto may_return = [&](const auto& one) { return !would_have_expired(history, one); };
  const auto listing = listing_of(state, history);
  return awaits_archives(state, history) ||
         std::ranges::any_of(listing.or_empty().missing, may_return);
}

Result<void> check_archives_listed(const ClusterState& state, const VolumeBackupHistory& history) {
  Result<void> checked = check_own_archives(state, history);
  std::set<std::string> companions;
  for (const StoredVolumeBackup& one : history.backups) {
    if (one.holder.empty()) companions.insert(one.with.begin(), one.with.end());
  }
  for (const std::string& key : companions) {
    const auto other = documents::volume_backups.find(state, key);
    if (checked && other && other->identity.role == history.identity.role)
      checked = check_own_archives(state, *other);
  }
  return checked;
}

std::map<std::string, VolumeBackupHistory> histories_to_list(const BackupFacts& facts,
                                                             const std::string& volume) {
  std::map<std::string, VolumeBackupHistory> all;
  const auto add = [&](const VolumeBackupHistory& history) {
    all.try_emplace(key_of_backups(volume, history.identity.id), history);
  };
  for (const auto& history : registry::backup_histories_of(facts.state, volume)) add(*history);
  for (const VolumeUse& use : uses_of(facts.state, volume, "")) {
    for (const VolumeHome& home :
         registry::find_service_volumes(facts.state, use.job->spec.service).homes) {
      if (home.volume == volume) add(recorded_history(facts.state, volume, home.id));
    }
  }
  for (const auto& [agent, copy] : facts.reports.known_copies_of(volume)) {
    if (copy->exists && copy->identity.superseded_by == 0 && !facts.is_gone(agent) &&
        facts.reports.of(agent) == nullptr)
      add({.volume = volume, .identity = copy->identity, .agent = agent.value()});
  }
  return all;
}

std::optional<ClusterCommand> next_archive_change(const ClusterState& state,
                                                  const VolumeBackupHistory& known,
                                                  const FoundArchives& found, WallTime now) {
  const std::string key = key_of_backups(known.volume, known.identity.id);
  VolumeBackupHistory followed = known;
  follow_archives(followed, found);
  if (auto command = protect_adopted(state, known, followed)) return command;
  const bool is_recorded = followed == known;
  // An archive is noted as missing before the history loses it, and until that has it again.
  const auto note = [&](ArchiveListing& listing) {
    listing.volume = known.volume;
    if (is_recorded) {
      listing.done = found.cause;
      listing.problem.clear();
      listing.missing.clear();
    }
    for (const StoredVolumeBackup& one : found.missing) {
      if (!has_same_number(listing.missing, one) && !would_have_expired(followed, one) &&
          listing.missing.size() < listed_archives_max)
        listing.missing.push_back(one);
    }
  };
  auto change = archive_listings.update(state, key, note, now);
  if (!change && !is_recorded) {
    change = documents::volume_backups.update(
        state, key, [&](VolumeBackupHistory& history) { history = followed; }, now);
  }
  if (!change) return std::nullopt;
  return ClusterCommand(*std::move(change));
}

}  // namespace cluster::protection
