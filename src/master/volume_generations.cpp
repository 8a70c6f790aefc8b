#include "master/volume_generations.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "api/model/volume_set.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/project_gate.hpp"
#include "master/state/resumption.hpp"

namespace cluster::master {
namespace {

// The leader counts on from a generation, so it ignores the absurd one of a damaged note.
constexpr std::uint64_t saved_generation_max = std::uint64_t{1} << 52u;
constexpr std::size_t forks_with_undated_max = 20;

template <class Predicate>
bool is_handed_over(const ClusterState& state, const std::string& volume, Predicate counts) {
  for (const auto& evacuation : documents::evacuations.all(state)) {
    for (const VolumeSet& set : evacuation->sets) {
      if (set.identities.contains(volume) && counts(set)) return true;
    }
  }
  return false;
}

}  // namespace

std::uint64_t saved_generation(const ClusterState& state, const VolumeReports& reports,
                               const std::string& volume, const std::string& id) {
  if (id.empty()) return 0;
  std::uint64_t newest = 0;
  const auto note = [&](std::uint64_t generation) {
    if (generation <= saved_generation_max) newest = std::max(newest, generation);
  };
  const std::string key = key_of_backups(volume, id);
  if (const auto history = documents::volume_backups.find(state, key)) {
    // A restore changes the history before the other records.
    if (history->identity.generation != history->restored ||
        registry::recoveries_of(state, volume).empty())
      note(history->identity.generation);
    for (const StoredVolumeBackup& one : history->backups) note(one.generation);
  }
  for (const AgentId& holder : reports.backup_holders_of(volume)) {
    const auto& all = reports.of(holder)->backups;
    if (const auto held = all.find(key); held != all.end() && !held->second.backups.empty())
      note(held->second.identity.generation);
  }
  return newest;
}

std::uint64_t saved_generation(const ClusterState& state, const VolumeReports& reports,
                               const VolumeHome& home) {
  std::uint64_t newest = saved_generation(state, reports, home.volume, home.id);
  const VolumeCopy* own = reports.find(AgentId(home.agent), home.volume);
  if (own == nullptr || home.id.empty() || own->identity.id != home.id ||
      !owner_of_volume(home.volume) || registry::restored_at(state) == 0)
    return newest;
  const std::string prefix = key_of_backups(home.volume);
  for (const AgentId& holder : reports.backup_holders_of(home.volume)) {
    const auto& all = reports.of(holder)->backups;
    for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix);
         ++at) {
      // An earlier volume of this name was removed, and has counted its generations separately.
      const VolumeIdentity& other = at->second.identity;
      if (other.role == own->identity.role && other.created_at > own->identity.created_at)
        newest = std::max(newest, saved_generation(state, reports, home.volume, other.id));
    }
  }
  return newest;
}

bool is_outdated_copy(const ClusterState& state, const VolumeReports& reports,
                      const std::string& volume, const VolumeIdentity& copy) {
  return generation_of(copy, copy.id) < saved_generation(state, reports, volume, copy.id);
}

bool lacks_stale_mark(const ClusterState& state, const VolumeReports& reports,
                      const std::string& volume, const AgentId& agent) {
  const VolumeCopy* copy = reports.find(agent, volume);
  if (copy == nullptr || copy->identity.superseded_by != 0 ||
      !is_outdated_copy(state, reports, volume, copy->identity))
    return false;
  // The report of a restore's target may be behind.
  const auto history =
      documents::volume_backups.find(state, key_of_backups(volume, copy->identity.id));
  return !history || history->agent != agent.value() ||
         history->restored <= copy->identity.generation;
}

bool is_arriving_copy(const ClusterState& state, const std::string& volume, const AgentId& agent) {
  return is_handed_over(state, volume, [&](const VolumeSet& set) {
    return set.step == VolumeSetStep::arriving && set.to == agent.value();
  });
}

bool may_have_forgotten_fork(const ClusterState& state, const std::string& volume) {
  return registry::restored_at(state) != 0 && registry::recoveries_of(state, volume).empty() &&
         !registry::is_fenced(state.tables(), volume) &&
         !is_handed_over(state, volume, [](const VolumeSet&) { return true; });
}

void add_undated_fork(VolumeBackupHistory& history, std::uint64_t generation) {
  generation = std::max<std::uint64_t>(generation, 1);
  if (generation > saved_generation_max ||
      find_fork(history, {.id = history.identity.id, .generation = generation}) != nullptr)
    return;
  std::vector<VolumeFork>& forks = history.notes.forks;
  if (forks.size() < forks_with_undated_max) {
    forks.push_back({.replaced = generation, .generation = generation + 1});
    return;
  }
  // A document has a limited size, and a wider range only keeps more copies.
  forks.front() = {.replaced = std::min(forks.front().replaced, generation),
                   .generation = std::max(forks.front().generation, generation + 1)};
}

const VolumeFork* find_fork(const VolumeBackupHistory& history, const VolumeIdentity& copy) {
  if (copy.id != history.identity.id) return nullptr;
  const std::uint64_t generation = generation_of(copy, copy.id);
  const VolumeFork* latest = nullptr;
  for (const VolumeFork& fork : history.notes.forks) {
    if (generation >= fork.replaced && generation < fork.generation) latest = &fork;
  }
  return latest;
}

bool is_forked_copy(const ClusterState& state, const std::string& volume,
                    const VolumeIdentity& copy) {
  const auto history = documents::volume_backups.find(state, key_of_backups(volume, copy.id));
  return history && find_fork(*history, copy) != nullptr;
}

}  // namespace cluster::master
