#include "client/volumes/keyed_volumes.hpp"

#include <algorithm>

#include "client/steps/on_thread.hpp"
#include "client/tasks/agent_poll.hpp"

namespace cluster::calls {
namespace {

// Tells a volume from a later one of the same name.
std::string pinned_volume(const AgentRecord& agent, const wire::VolumeRow& row) {
  return fmt::format("{} {} {} {}", agent.id.value(), row.name, row.id,
                     row.created_at.time_since_epoch().count());
}

}  // namespace

Op<std::vector<VolumeRef>> change_volumes_once(const Client& client, const CallKey& key,
                                               VolumeChange body) {
  using Refs = std::vector<VolumeRef>;
  const BlockingCall<Refs> work = [key, change = std::move(body)](const Call& call) {
    return change(call, key);
  };
  return start(client, once<Refs>, key,
               [work](const Call& call) { return run_on_thread(call, work); });
}

Result<void> pin_volumes(const Call& call, const CallKey& key,
                         const std::vector<VolumePlace>& places) {
  std::vector<std::string> found;
  found.reserve(places.size());
  for (const VolumePlace& place : places) found.push_back(pinned_volume(place.agent, place.row));
  const auto pinned = pin_objects(call, key, found).get();
  if (!pinned) return pinned.error();
  if (std::ranges::is_permutation(*pinned, found)) return {};
  return Error{Errc::conflict,
               "the volumes were created, replaced or moved since the first attempt with this "
               "idempotency key; check them, and use a new key to change the present ones"};
}

Result<std::vector<VolumeRef>> pin_removed_volumes(const Call& call, const CallKey& key,
                                                   const std::string& name,
                                                   const std::string& agent, KnownVolumes& known) {
  std::vector<std::string> found;
  for (const VolumesOfAgent& one : known.answers) {
    const auto row = std::ranges::find(one.answer.rows, name, &wire::VolumeRow::name);
    if (row != one.answer.rows.end() && is_wanted_agent(one.agent, agent))
      found.push_back(pinned_volume(one.agent, *row));
  }
  const auto pinned = pin_objects(call, key, found).get();
  if (!pinned) return pinned.error();
  std::vector<VolumeRef> gone;
  for (VolumesOfAgent& one : known.answers) {
    if (!is_wanted_agent(one.agent, agent)) continue;
    std::erase_if(one.answer.rows, [&](const wire::VolumeRow& row) {
      return row.name == name && std::ranges::count(*pinned, pinned_volume(one.agent, row)) == 0;
    });
    const std::string& id = one.agent.id.value();
    for (const std::string& volume : *pinned) {
      if (volume.starts_with(id + ' ') && std::ranges::count(found, volume) == 0)
        gone.push_back({.name = name, .agent = id, .hostname = one.agent.hostname});
    }
  }
  if (gone.size() < pinned->size()) gone.clear();
  return gone;
}

}  // namespace cluster::calls
