// The agents that have the volumes of services. The job scheduler stores them before an instance
// starts on an agent for the first time; the engine corrects what time changes.
#include <algorithm>
#include <utility>

#include "api/model/image_volumes.hpp"
#include "base/check.hpp"
#include "master/controllers/services/round.hpp"
#include "master/controllers/services/volume_reconciliation.hpp"
#include "master/jobs/volume_locations.hpp"
#include "master/state/resumption.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::services {
namespace {

// A document has to fit into an entry of the log, also with the homes of further instances.
constexpr std::size_t identities_size_max = 600u << 10;

// Agents may have finished a move of the backup long ago. They would confirm each step again, and
// their outdated copy would become the newest generation.
void cancel_restored_moves(ServiceVolumes& volumes, std::uint64_t revision, std::uint64_t restore) {
  for (VolumeMove& move : volumes.moves) {
    if (!is_under_way(move) || std::min(move.number, revision) >= restore) continue;
    move.step = MoveStep::failed;
    move.problem = "the masters were restored from a backup";
  }
}

template <class IsConnected>
bool are_all_agents_connected(const ClusterState& state, IsConnected is_connected) {
  for (const auto& [id, agent] : state.agents()) {
    if (agent.state != AgentRecord::State::gone && !is_connected(id)) return false;
  }
  return true;
}

}  // namespace

void ServiceCore::on_volumes(Time now, const AgentId& agent, const std::set<std::string>& volumes) {
  evacuator_.on_volumes(now, agent);
  for (const std::string& volume : volumes) {
    if (const auto owner = owner_of_volume(volume)) wake(*owner, now);
    if (jobs::lacks_volume_record(state_, volume)) keys_.wake(document_of_evacuation(agent), now);
  }
  for (const std::string& service : homes_.services_on(agent)) wake(service, now);
}

// Brings the record of the volumes in line with the agents' reports.
bool ServiceCore::check_volumes(Round& round) {
  const jobs::Homes::Stored& stored = homes_.of(round.name);
  const bool awaits_reports = std::ranges::any_of(stored.volumes.homes, is_unconfirmed);
  if (awaits_reports) round.wake(round.at.now + tuning_.silence_interval);
  const bool has_volumes = round.is_alone || round.is_ordered || awaits_reports;
  if (!has_volumes) return false;
  if (round.are_homes_changing) return false;
  const Instances* version = round.find(round.goals.front().version);
  if (!stored.is_readable || version == nullptr) return false;
  const master::VolumeReports none;
  const master::VolumeReports* reports = round.news.volumes;
  const DocumentRecord* document = state_.documents().get(document_of_volumes(round.name));
  const auto is_connected = [&](const AgentId& agent) {
    return reports != nullptr && round.is_connected(agent);
  };
  const VolumeFacts facts{
      .state = state_,
      .reports = reports == nullptr ? none : *reports,
      .job = version->job->spec,
      .roles = registry::roles_of_service(state_, round.service),
      .instances = round.service.is_stopping ? 0 : round.service.instances,
      .is_old_agent = is_connected,
      .is_full = document != nullptr && document->value.size() > identities_size_max,
      .have_all_reported = awaits_reports && (reports == nullptr ||
                                              (!reports->are_awaited() &&
                                               are_all_agents_connected(state_, is_connected)))};
  ServiceVolumes next = reconcile_volumes(stored.volumes, facts);
  cancel_restored_moves(next, stored.revision, registry::restored_at(state_));
  if (next != stored.volumes) {
    auto forks = record_forks(stored.volumes, next, facts);
    if (!forks) return save(round, next);
    propose(round, *std::move(forks));
    return true;
  }
  if (stop_on_other_copies(round)) return true;

  const std::vector<StaleCopy> stale = find_stale_copies(next, facts);
  Time& again = round.live.supersede_at;
  if (stale.empty()) {
    again = {};
    return false;
  }
  if (round.at.now >= again) {
    again = round.at.now + tuning_.refusal_interval;
    for (const StaleCopy& copy : stale) {
      round.effects.volume_requests.push_back({.service = round.name,
                                               .agent = copy.agent,
                                               .endpoint = state_.find(copy.agent)->endpoint,
                                               .change = {.name = copy.volume,
                                                          .action = wire::VolumeAction::supersede,
                                                          .move = copy.generation}});
    }
  }
  round.wake(again);
  return false;
}

// Ends the tasks that write to a copy which is not, or may not be, their instance's volume.
bool ServiceCore::stop_on_other_copies(Round& round) {
  const ServiceVolumes& stored = homes_.of(round.name).volumes;
  ServiceVolumes next = stored;
  for (VolumeHome& home : next.homes) {
    if (!home.must_stop && !is_disputed(home)) continue;
    const Instances* version = round.version_with_task(home.instance);
    if (version == nullptr) {
      home.must_stop = false;
    } else if (kill(round, *version, home.instance)) {
      return true;
    }
  }
  return next != stored && save(round, next);
}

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
  const auto has_dispute = [&](std::uint32_t instance) {
    return std::ranges::any_of(stored.volumes.homes, [&](const VolumeHome& home) {
      return home.instance == instance && (is_disputed(home) || is_unconfirmed(home));
    });
  };
  ServiceVolumes left = stored.volumes;
  std::erase_if(left.homes, [&](const VolumeHome& home) {
    const AgentId id(home.agent);
    const AgentRecord* agent = state_.find(id);
    const bool is_there = agent != nullptr && agent->state == AgentRecord::State::registered;
    if (is_there || id.empty() || home.instance >= round.service.instances) return false;
    if (has_dispute(home.instance)) return false;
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
  ServiceVolumes next = stored.volumes;
  for (VolumeHome& home : next.homes) {
    if (find_home(left, home.instance, home.volume) == nullptr)
      give_up(home, "was unreachable for longer than volume_lost");
  }
  return save(round, next);
}

bool ServiceCore::save(Round& round, const ServiceVolumes& changed) {
  for (const VolumeHome& home : changed.homes) {
    const VolumeHome* before = find_home(homes_.of(round.name).volumes, home.instance, home.volume);
    if (before == nullptr) continue;
    CLUSTER_CHECK(home.generation >= before->generation, "generations only grow", home.volume);
    if (!home.problem.empty() && home.problem != before->problem) {
      logger_.warning("volume cannot be used", "volume", home.volume, "why", home.problem);
    }
    if (!home.note.empty() && home.note != before->note) {
      logger_.warning("volume changed", "volume", home.volume, "how", home.note);
    }
  }
  propose(round, SetDocument{.name = document_of_volumes(round.name),
                             .value = Bytes(to_json(changed)),
                             .replaces = homes_.of(round.name).revision,
                             .jobs = {},
                             .at = round.at.wall});
  return true;
}

// Replaces a version whose task an agent has refused because it lacks volumes of its image.
bool ServiceCore::add_image_mounts(Round& round) {
  const auto [number, paths] = std::exchange(round.live.missing_volumes, {});
  const Instances* now = round.find(number);
  if (now == nullptr || number != round.goals.front().version) return false;
  wire::DeployRequest request{.job = now->job->spec,
                              .settings = round.settings(),
                              .images = find_version(round.service, number)->images,
                              .image_volumes = paths};
  request.job.stages.front().instances = round.service.instances;
  auto changed = deploy(state_, &round.service, request,
                        {.by = std::string(image_volumes_author), .at = round.at.wall});
  if (!changed)
    logger_.warning("cannot add the image's volumes", "service", round.name, "why",
                    changed.error().context);
  if (!changed || changed->jobs.empty()) return false;
  const auto& mounts = changed->jobs.front().stages.front().settings.volumes;
  if (mounts == request.job.stages.front().settings.volumes) return false;
  propose(round, SetDocument{.name = document_of_service(round.name),
                             .value = Bytes(to_json(changed->record)),
                             .replaces = round.live.revision,
                             .jobs = std::move(changed->jobs),
                             .at = round.at.wall});
  return true;
}

}  // namespace cluster::services
