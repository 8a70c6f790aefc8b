#include "master/controllers/services/move_requests.hpp"

#include <algorithm>
#include <utility>

#include "master/service_rules/changes.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::services {
namespace {

Error refused_change(std::string why) { return {Errc::invalid_argument, std::move(why)}; }

std::string title_of(const ServiceVolumes& volumes, std::uint32_t instance) {
  return "instance " + std::to_string(instance) + " of service " + volumes.service;
}

// Returns why a volume must not be forgotten: an instance needs it now or when it starts again.
std::string problem_of_forgetting(const ClusterState& state, const ServiceRecord& service,
                                  const VolumeHome& home) {
  for (const ServiceVersion& version : service.versions) {
    const JobRecord* job = state.find(JobId(version.job));
    if (job == nullptr) continue;
    const std::vector<std::string> its = volumes_of(job->spec, home.instance);
    const JobTasks& tasks = job->tasks.front();
    const bool has_task =
        home.instance < tasks.size() && tasks[home.instance].state == JobTask::State::launched;
    const bool is_needed = home.instance < service.instances || has_task;
    if (!is_needed || std::ranges::find(its, home.volume) == its.end()) continue;
    const bool is_ordered = job->spec.stages.front().settings.ordered;
    const std::string number = std::to_string(home.instance);
    return "instance " + number + " of service " + service.name + " needs the volume " +
           home.volume + "; stop it first with `cluster scale " + service.name + " " +
           (is_ordered ? number : "0") + "`, or remove the service with `cluster kill " +
           service.name + "`";
  }
  return {};
}

Result<void> forget_volume(const ClusterState& state, const ServiceRecord* service,
                           const VolumeHome& home, ServiceVolumes& volumes) {
  if (service != nullptr) {
    std::string problem = problem_of_forgetting(state, *service, home);
    if (!problem.empty()) return refused_change(std::move(problem));
    if (move_under_way(volumes, home.instance) != nullptr) {
      return refused_change("the volume " + home.volume +
                            " is being moved; `cluster volumes move --cancel` stops that");
    }
  }
  std::erase_if(volumes.homes, [&](const VolumeHome& one) {
    return one.instance == home.instance && one.volume == home.volume && one.agent == home.agent;
  });
  std::erase_if(volumes.moves,
                [&](const VolumeMove& one) { return one.instance == home.instance; });
  return {};
}

bool has_numbered_instances(const ClusterState& state, const ServiceRecord& service) {
  return std::ranges::any_of(service.versions, [&](const ServiceVersion& version) {
    const JobRecord* job = state.find(JobId(version.job));
    return job != nullptr && job->spec.stages.front().settings.ordered;
  });
}

Result<void> begin_move(const ClusterState& state, const ServiceRecord* service,
                        const VolumeHome& wanted, ServiceVolumes& volumes) {
  if (service == nullptr || service->is_stopping || !has_numbered_instances(state, *service)) {
    return refused_change(
        "only instances of a deployed service with ordered = true move with their volumes; "
        "`cluster agents drain --move-volumes AGENT` moves all volumes of an agent, and "
        "`cluster volumes copy --to AGENT` copies any volume");
  }
  const std::string title = title_of(volumes, wanted.instance);
  const AgentId home = home_agent(volumes, wanted.instance);
  if (home.empty()) return Error{Errc::not_found, title + " has no volumes yet"};
  if (const VolumeMove* move = move_under_way(volumes, wanted.instance)) {
    if (wanted.agent.empty() || wanted.agent == move->to) return {};  // The request came twice.
    return refused_change(title +
                          " is being moved already; `cluster volumes move --cancel` stops that");
  }
  if (wanted.agent == home.value()) {
    return refused_change("agent " + wanted.agent + " has the volumes of " + title + " already");
  }
  if (!wanted.agent.empty() && state.find(AgentId(wanted.agent)) == nullptr) {
    return Error{Errc::not_found, "no agent " + wanted.agent + " is known"};
  }
  set_move(volumes, new_move(state, volumes, wanted.instance, wanted.agent));
  return {};
}

Result<void> cancel_move(std::uint32_t instance, ServiceVolumes& volumes) {
  const VolumeMove* known = find_move(volumes, instance);
  if (known == nullptr) return refused_change(title_of(volumes, instance) + " is not being moved");
  if (known->step == MoveStep::failed) return {};
  VolumeMove move = *known;
  move.step = MoveStep::failed;
  move.problem = "it was cancelled";
  set_move(volumes, std::move(move));
  return {};
}

// Lets the instance start with an empty volume. If its agent is away, all its volumes stay behind.
Result<void> use_empty_volume(const ClusterState& state, const VolumeHome& named,
                              ServiceVolumes& volumes) {
  const AgentRecord* agent = state.find(AgentId(named.agent));
  const bool stays = agent != nullptr && agent->state == AgentRecord::State::registered;
  for (VolumeHome& home : volumes.homes) {
    const bool is_named = home.volume == named.volume && home.agent == named.agent;
    if (!is_named && (stays || home.instance != named.instance)) continue;
    if (!home.csi.driver.empty() && !home.agent.empty()) {
      return refused_change("the volume " + home.volume +
                            " is external; stop its instance and delete it with `cluster volumes "
                            "remove`, or use `cluster replace-machine` if its machine is lost");
    }
    if (is_named) home.csi = {};
    if (!stays) home.agent.clear();
    begin_generation(home, VolumeOrigin::empty);
    home.id.clear();
    home.note.clear();
    home.must_stop = true;
  }
  return {};
}

// Makes the copies on an agent the volumes of the instance.
Result<void> use_copies_on(const ClusterState& state, const VolumeHome& wanted,
                           ServiceVolumes& volumes) {
  const AgentRecord* agent = state.find(AgentId(wanted.agent));
  if (agent == nullptr || agent->state != AgentRecord::State::registered) {
    return Error{Errc::not_found, "no agent " + wanted.agent + " is registered"};
  }
  for (VolumeHome& home : volumes.homes) {
    if (home.instance != wanted.instance) continue;
    home.note.clear();
    const bool is_in_use = home.agent == wanted.agent && home.problem.empty() &&
                           home.origin == VolumeOrigin::current && !is_unconfirmed(home);
    if (is_in_use) continue;
    if (home.csi.driver.empty()) begin_generation(home, VolumeOrigin::chosen);
    home.agent = wanted.agent;
    home.id.clear();
    home.must_stop = true;
  }
  return {};
}

Result<void> use_volume(const ClusterState& state, const ServiceRecord* service,
                        const VolumeHome& wanted, ServiceVolumes& volumes) {
  const std::string title = title_of(volumes, wanted.instance);
  const VolumeHome* named = find_home(volumes, wanted.instance, wanted.volume);
  if (named == nullptr) return Error{Errc::not_found, title + " has no volume " + wanted.volume};
  if (service != nullptr && move_under_way(volumes, wanted.instance) != nullptr) {
    return refused_change(title + " is being moved; `cluster volumes move --cancel` stops that");
  }
  // A request that is sent again must not set aside what the instance has written since.
  if (wanted.generation != 0 && wanted.generation != named->generation) {
    return refused_change("the volume " + wanted.volume +
                          " has changed meanwhile; see `cluster volumes`");
  }
  if (!wanted.agent.empty()) return use_copies_on(state, wanted, volumes);
  const VolumeHome before = *named;
  return use_empty_volume(state, before, volumes);
}

}  // namespace

bool changes_volumes(wire::ServiceAction action) {
  using Action = wire::ServiceAction;
  return action == Action::forget_volume || action == Action::move_volumes ||
         action == Action::cancel_move || action == Action::use_volume;
}

Result<ServiceVolumes> change_volumes(const ClusterState& state,
                                      const wire::ChangeServiceRequest& change) {
  const auto stored = documents::volumes.find(state, change.name);
  if (!stored.exists()) return Error{Errc::not_found, "no volumes of service " + change.name};
  auto volumes = stored.result();
  if (stored.is_foreign()) {
    return Error{Errc::unsupported, "a newer version manages the volumes of service " +
                                        change.name + "; start all masters with it"};
  }
  const auto known = find_service(state, change.name);
  if (!known && known.error().code != Errc::not_found) return known.error();
  const ServiceRecord* service = known ? &known->record : nullptr;
  // Another team may have deployed a service with the name of a removed one.
  for (const VolumeHome& home : volumes->homes) {
    if (service == nullptr || service->is_stopping || home.instance != change.volume.instance)
      continue;
    if (may_use_volume(registry::roles_of_service(state, *service), home.role)) continue;
    return Error{Errc::permission, "the volume " + home.volume + " belongs to role " + home.role};
  }
  Result<void> done;
  if (change.action == wire::ServiceAction::move_volumes) {
    done = begin_move(state, service, change.volume, *volumes);
  } else if (change.action == wire::ServiceAction::cancel_move) {
    done = cancel_move(change.volume.instance, *volumes);
  } else if (change.action == wire::ServiceAction::use_volume) {
    done = use_volume(state, service, change.volume, *volumes);
  } else {
    done = forget_volume(state, service, change.volume, *volumes);
  }
  if (!done) return std::move(done).error();
  return volumes;
}

AgentId home_agent(const ServiceVolumes& volumes, std::uint32_t instance) {
  const auto home = std::ranges::find(volumes.homes, instance, &VolumeHome::instance);
  return home == volumes.homes.end() ? AgentId() : AgentId(home->agent);
}

// The position in the log is higher than that of every earlier move, also of a removed service.
VolumeMove new_move(const ClusterState& state, const ServiceVolumes& volumes,
                    std::uint32_t instance, std::string to) {
  return {.instance = instance,
          .number = state.applied().value(),
          .from = home_agent(volumes, instance).value(),
          .to = std::move(to)};
}

std::string absence_of(const ClusterState& state, const std::string& id) {
  const AgentRecord* agent = state.find(AgentId(id));
  if (agent != nullptr && agent->state == AgentRecord::State::registered) return {};
  const bool is_gone = agent == nullptr || agent->state == AgentRecord::State::gone;
  return "agent " + id + (is_gone ? " is gone" : " is unreachable");
}

}  // namespace cluster::services
