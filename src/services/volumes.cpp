// The agents that have the volumes of services. The job scheduler stores them before an instance
// starts on an agent for the first time; the engine corrects what time changes.
#include <algorithm>
#include <utility>

#include "services/round.hpp"

namespace cluster::services {

// Stores the volumes of instances that an earlier version of the masters has started.
bool ServiceCore::record_homes(Round& round) {
  if (!round.is_alone && !round.is_ordered) return false;
  const jobs::Homes::Stored& stored = homes_.of(round.name);
  if (!stored.is_readable) return false;
  std::vector<VolumeHome> unknown;
  for (const auto& [version, now] : round.versions) {
    for (const Instance& one : now.all) {
      if (!one.is_wanted || !one.is_running) continue;
      for (VolumeHome& home : homes_.missing_on(one.agent, now.job->spec, one.index)) {
        const bool is_known = find_home(stored.volumes, home.instance, home.volume) != nullptr;
        if (!is_known) unknown.push_back(std::move(home));
      }
    }
  }
  if (unknown.empty()) return false;
  propose(round, homes_.add(round.name, std::move(unknown)));
  return true;
}

// Lets instances begin anew whose volumes are on agents that have been away for too long. The old
// volumes stay there.
bool ServiceCore::give_up_homes(Round& round) {
  const std::optional<Duration> patience = patience_for_volumes(round.settings());
  std::map<AgentId, Time> away = std::exchange(round.live.away, {});
  if (!patience) return false;
  const jobs::Homes::Stored& stored = homes_.of(round.name);
  ServiceVolumes left = stored.volumes;
  std::erase_if(left.homes, [&](const VolumeHome& home) {
    const AgentId id(home.agent);
    const AgentRecord* agent = state_.find(id);
    const bool is_there = agent != nullptr && agent->state == AgentRecord::State::registered;
    if (is_there || home.instance >= round.service.instances) return false;
    const auto known = away.find(id);
    const Time since = known == away.end() ? round.at.now : known->second;
    round.live.away.emplace(id, since);
    if (round.at.now >= since + *patience) return true;
    round.wake(since + *patience);
    return false;
  });
  if (left.homes.size() == stored.volumes.homes.size()) return false;
  // Tasks that may go on while their agent is away end first.
  for (const auto& [version, now] : round.versions) {
    for (const Instance& one : now.all) {
      const bool may_go_on = !one.agent.empty() && !one.is_running;
      const auto is_its = [&](const VolumeHome& home) { return home.instance == one.index; };
      if (!may_go_on || std::ranges::any_of(left.homes, is_its)) continue;
      if (kill(round, now, one.index)) return true;
    }
  }
  logger_.warning("instances begin anew without their volumes", "service", round.name, "volumes",
                  stored.volumes.homes.size() - left.homes.size());
  return save(round, left);
}

bool ServiceCore::save(Round& round, const ServiceVolumes& changed) {
  propose(round, SetDocument{.name = document_of_volumes(round.name),
                             .value = Bytes(to_json(changed)),
                             .replaces = homes_.of(round.name).revision,
                             .jobs = {},
                             .at = round.at.wall});
  return true;
}

}  // namespace cluster::services
