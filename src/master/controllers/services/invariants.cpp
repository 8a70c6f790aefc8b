// No change of a service goes unexamined, and no two moves have the same volume.
#include <algorithm>

#include "api/model/volume_set.hpp"
#include "master/controllers/services/core.hpp"

namespace cluster::services {
namespace {

std::string find_volume_in_two_moves(const ClusterState& state) {
  std::multiset<std::pair<std::string, std::string>> moving;  // Sources and their volumes.
  for (const auto& volumes : documents::volumes.all(state)) {
    for (const VolumeHome& home : volumes->homes) {
      const VolumeMove* move = move_under_way(*volumes, home.instance);
      if (move != nullptr && move->step == MoveStep::arriving)
        moving.emplace(move->from, home.volume);
    }
  }
  for (const auto& evacuation : documents::evacuations.all(state)) {
    for (const VolumeSet& set : evacuation->sets) {
      if (!set.is_committed() || !set.holds_tasks()) continue;
      for (const std::string& volume : set.volumes) moving.emplace(evacuation.key(), volume);
    }
  }
  const auto twice = std::ranges::adjacent_find(moving);
  return twice == moving.end() ? "" : twice->second;
}

}  // namespace

std::string ServiceCore::broken_invariant() const {
  if (documents::services.rows(state_).size() != services_.size())
    return "the creation or the removal of a service was missed";
  for (const auto& [name, live] : services_) {
    if (documents::services.find(state_, name).revision() != live.revision &&
        !keys_.contains(live.key))
      return "service " + name + " has changed, but is not queued";
  }
  const std::string volume = find_volume_in_two_moves(state_);
  return volume.empty() ? "" : "volume " + volume + " arrives on two agents";
}

}  // namespace cluster::services
