#include "master/jobs/round/placer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/model/job_reserves.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/extra_ports.hpp"
#include "base/task/task_ports.hpp"
#include "cluster/text.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/kept_files.hpp"
#include "master/jobs/pinned_images.hpp"
#include "master/jobs/published_ports.hpp"
#include "master/jobs/reserved_claims.hpp"
#include "master/jobs/task.hpp"
#include "master/reserved_use.hpp"
#include "master/restored_volumes.hpp"
#include "master/state/disk_quota.hpp"
#include "master/state/quota_rules.hpp"

namespace cluster::jobs {
namespace {

// Returns the smallest interval that has the span and these ports.
std::optional<Interval> span_with_ports(std::optional<Interval> span, const Resources& resources) {
  const auto ports = resources.values().find("ports");
  const Ranges* ranges =
      ports == resources.values().end() ? nullptr : std::get_if<Ranges>(&ports->second);
  if (ranges == nullptr || ranges->empty()) return span;
  const Interval known = span.value_or(ranges->front());
  return Interval{std::min(known.first, ranges->front().first),
                  std::max(known.end, ranges->back().end)};
}

}  // namespace

bool Placer::place(const StageKey& stage) {
  if (parts_.spec_of(stage).settings.gang) return place_gang(stage);
  std::optional<Place> found = find_next(stage);
  if (!found) return false;
  launch(*std::move(found));
  return true;
}

void Placer::finish() {
  std::vector<FirstLaunches>& all = round_.effects.first_launches;
  for (auto& [name, groups] : round_.groups) all.push_back({std::move(groups), {}});
  for (auto& [service, its] : newcomers_)
    all.push_back({parts_.homes.add(service, std::move(its.homes)), std::move(its.launches)});
}

// Places all instances of a gang or none. An instance of a service that has to start again joins
// the others.
bool Placer::place_gang(const StageKey& stage) {
  using State = Instance::State;
  const StageProgress& entry = parts_.progress_of(stage);
  const auto has = [&](std::initializer_list<State> states) {
    bool is_found = false;
    entry.instances.for_each_used([&](std::uint32_t i) {
      is_found |= std::ranges::find(states, entry.instances[i].state) != states.end();
    });
    return is_found;
  };
  if (!has({State::launching, State::launched}) && has({State::resting})) return false;
  const JobRecord& job = parts_.instances.record(stage.first);
  const StageSpec& spec = job.spec.stages[stage.second];
  std::string limit =
      why_gang_exceeds_limit(parts_.state, round_.market.allocator, spec, entry.ready.size());
  if (!limit.empty()) {
    parts_.failures.refuse(stage, reasons::gang_too_large.of(std::move(limit)));
    return false;
  }
  std::vector<Place> places;
  for (const std::uint32_t index : entry.ready) {
    auto place = find_place(stage, index);
    if (!place) {
      for (const Place& one : places) give_back(one);
      // The comparison has left out agents that were full meanwhile, and other gangs may share it.
      if (!places.empty()) chooser_.compared().forget(stage);
      chooser_.gang().clear();
      return false;
    }
    chooser_.gang().push_back(parts_.state.find(place->launch.agent));
    places.push_back(*std::move(place));
  }
  chooser_.gang().clear();
  if (is_batch_gang(job, stage.second) && places.size() == spec.instances) {
    std::vector<GangMember> members;
    for (Place& place : places)
      members.push_back({parts_.state.find(place.launch.agent), &place.launch.task});
    add_gang_environment(members);
  }
  for (Place& place : places) launch(std::move(place));
  return true;
}

// Finds a place for one of the ready instances. Those that return to their volumes wait for
// different agents, and all others for the same ones.
std::optional<Placer::Place> Placer::find_next(const StageKey& stage) {
  const JobSpec& job = parts_.job_of(stage);
  const std::set<std::uint32_t>& ready = parts_.progress_of(stage).ready;
  if (volumes_of(job, 0).empty()) return find_place(stage, *ready.begin());
  bool is_full = false;
  for (const std::uint32_t index : ready) {
    const bool may_run_anywhere = !parts_.homes.home_of(job, index);
    if (may_run_anywhere && is_full) continue;
    if (auto place = find_place(stage, index)) return place;
    is_full = is_full || may_run_anywhere;
  }
  return std::nullopt;
}

// An instance that returns to its volumes may use what is reserved for it.
std::optional<Placer::Place> Placer::find_place(const StageKey& stage, std::uint32_t index) {
  const JobSpec& job = parts_.job_of(stage);
  const std::optional<AgentId> home = parts_.homes.home_of(job, index);
  Allocator& allocator = round_.market.allocator;
  const Resources own =
      home ? parts_.reservations.release(allocator, job.service, index, *home) : Resources();
  if (own.empty()) return claim_place(stage, index, false);
  parts_.rooms.refresh(*home, round_.market);
  auto place = claim_place(stage, index, true);
  if (!place) parts_.reservations.restore(allocator, job.service, index, *home, own);
  parts_.rooms.refresh(*home, round_.market);
  return place;
}

// Returns the rooms in which a task would exceed its role's quota; none if it would in all.
std::optional<std::vector<AgentRoom*>> Placer::rooms_beyond_quota(const StageKey& stage,
                                                                  const Account& account) {
  const StageSpec& spec = parts_.spec_of(stage);
  if (uses_only_reserved(spec)) return std::vector<AgentRoom*>();
  const Allocator& allocator = round_.market.allocator;
  const auto refusal = allocator.refusal_of({jobs_framework(), AgentId(), spec.resources, account});
  const bool is_refused = refusal && !refusal->is_of_agent;
  std::string why = is_refused ? refusal->why : parts_.why_limit_is_held(stage, allocator);
  if (why.empty() && chooser_.gang().empty()) why = parts_.refusal_of_ports(stage, round_.market);
  if (!refuse_for_quota(stage, std::move(why))) return std::vector<AgentRoom*>();
  if (!is_refused) return std::nullopt;
  const std::set<AgentId> allowed = agents_within_quota(spec, account, parts_.rooms, allocator);
  if (allowed.empty()) return std::nullopt;
  return open_rooms_except(allowed, parts_.rooms);
}

std::optional<Placer::Place> Placer::claim_place(const StageKey& stage, std::uint32_t index,
                                                 bool is_reserved) {
  const JobRecord& record = parts_.instances.record(stage.first);
  const StageSpec& spec = record.spec.stages[stage.second];
  const Account account = account_of(record.spec, stage.second);
  auto excluded = rooms_beyond_quota(stage, account);
  if (!excluded) return std::nullopt;
  const std::optional<AgentId> home = parts_.homes.home_of(record.spec, index, stage.second);
  const std::optional<VolumeLocations> volumes = find_volumes(stage, index, home);
  if (!volumes || round_.awaits_group_commit(spec)) return std::nullopt;
  if (!volumes->holders.empty())
    std::ranges::copy(open_rooms_except(volumes->holders, parts_.rooms),
                      std::back_inserter(*excluded));
  if (home && std::ranges::count(*excluded, parts_.rooms.find(*home)) > 0) return std::nullopt;
  const auto next_agent = [&] {
    return home ? chooser_.choose_home(stage, *home)
                : chooser_.choose_anywhere(stage, record, index, *excluded);
  };
  const auto number = static_cast<std::uint32_t>(stage.second);
  while (const AgentRecord* agent = next_agent()) {
    if (std::string why =
            why_second_writer(parts_.state, parts_.instances, {stage.first.job, number, index},
                              agent->id, chooser_.gang());
        !why.empty()) {
      parts_.failures.refuse(stage, reasons::volume_unavailable.of(std::move(why)));
      round_.wake_at(round_.now + std::chrono::seconds(1));
      if (home) return std::nullopt;
      excluded->push_back(parts_.rooms.find(agent->id));
      continue;
    }
    std::optional<SubnetAddress> address;
    if ((needs_address(spec, *agent) || needs_router(record, spec, *agent)) &&
        !(address = parts_.addresses.find_free(parts_.state, *agent))) {
      parts_.failures.refuse(
          stage, reasons::no_address
                     .of("agent " + agent->hostname +
                         (agent->network.subnet != 0
                              ? " has no free address in its subnet (--network-subnet-bits)"
                              : " has no subnet: its --network-range is exhausted"))
                     .with("agent", agent->id.value()));
      if (home) return std::nullopt;
      excluded->push_back(parts_.rooms.find(agent->id));
      continue;
    }
    if (records_agent(spec, *volumes, agent->id)) return std::nullopt;
    Resources need = resources_with_ports(stage, *agent, address.has_value());
    AgentResources parts = split_need(spec, need, parts_.rooms.find(agent->id)->reserved);
    if (const std::uint64_t ports = count_ports(parts.unreserved);
        ports > 0 &&
        refuse_for_quota(stage,
                         parts_.port_quota_of(stage, round_.market, agent->id).refusal(ports))) {
      if (home || std::ranges::count(*excluded, parts_.rooms.find(agent->id)) > 0)
        return std::nullopt;
      exclude_for_ports(stage, ports, *excluded);
      continue;
    }
    // No framework comes first on an agent that is kept from offers.
    if (is_reserved) round_.market.allocator.set_kept(agent->id, true);
    const bool is_refused = !claim_parts(agent->id, parts, account, round_.market);
    if (is_reserved)
      round_.market.allocator.set_kept(agent->id,
                                       parts_.ledger.has_on(agent->id, HoldKind::preemption));
    if (is_refused) {
      parts_.rooms.close(agent->id);
      continue;
    }
    parts_.rooms.take(round_.now, agent->id, parts.unreserved, round_.market);
    // The counts of all stages that compare their tasks with this one change.
    chooser_.compared().add_tasks(*agent, record.spec, stage.second, 1);

    const std::uint32_t attempt = next_attempt(record, record.tasks[number][index]);
    const std::vector<AgentFeature>* features = parts_.rooms.features_of(agent->id);
    TaskSpec task = task_of(record.spec, JobRef{stage.first.job, number, index, attempt});
    add_outputs(task, record, parts_.progress_of(stage).after, parts_.state, features);
    pin_images(parts_.state, record.spec, features, task);
    drop_optional_settings(task, features);
    task.resources = std::move(need);
    if (task.settings.mem_burst)
      task.settings.mem_burst = !registry::has_memory_limit(parts_.state, task.job_role);
    if (!task.settings.volumes.empty() &&
        (features == nullptr || unmet_need({"limits"}, *features).empty()))
      registry::restrict_over_disk_limit(parts_.state, record.spec, spec, task.settings);
    if (task.settings.keep_files) label_kept_files(parts_.state, record, task);
    task.labels.erase(task_address_label);
    if (address) give_address(task, *address, stage, index);
    protect_ports(task, record, *agent, parts_.state);
    if (!excluded->empty() || parts.has_reserved()) parts_.failures.forget_refusal(stage);
    if (const Executors executors = parts_.executors_of(stage)) {
      task.settings.executor = executors->at(agent->id).value();
    }
    return Place{.stage = stage,
                 .instance = {stage.first.job, number, index},
                 .attempt = attempt,
                 .launch = {agent->id, std::move(task), account, std::move(parts.reserved)}};
  }
  if (!volumes->holders.empty()) {
    parts_.failures.refuse_if_new(stage, volumes->waits);
    round_.wake_at(round_.now + std::chrono::seconds(1));  // Reports are no events.
  }
  return std::nullopt;
}

// Returns true if the task starts only after this agent is committed for its group or new volumes.
bool Placer::records_agent(const StageSpec& spec, const VolumeLocations& volumes,
                           const AgentId& agent) {
  const std::string& project = spec.settings.project;
  if (lacks_group_home(parts_.state, spec.settings)) {
    if (auto groups = record_group_home(parts_.state, spec.settings, agent)) {
      round_.groups.emplace(project, *std::move(groups));
      round_.group_rooms.on_chosen(spec, agent);
    }
  } else {
    if (volumes.unplaced.empty()) return false;
    std::map<std::string, FollowedVolume> places;
    for (const std::string& name : volumes.unplaced) places[name] = {agent.value(), role_of(spec)};
    auto command = record_followed(parts_.state, project, places);
    if (!command) return false;
    round_.groups.emplace(project, *std::move(command));
  }
  // The commit begins another round. The timer covers a refusal.
  round_.wake_at(round_.now + std::chrono::seconds(1));
  return true;
}

// Returns none if the task has to wait, for example until the agents of its volumes are committed.
std::optional<VolumeLocations> Placer::find_volumes(const StageKey& stage, std::uint32_t index,
                                                    const std::optional<AgentId>& home) {
  constexpr Duration reconnect_time = std::chrono::seconds(10);
  if (home && home->empty()) return VolumeLocations();  // It is held back for another reason.
  const JobSpec& job = parts_.job_of(stage);
  const std::string& project = job.stages[stage.second].settings.project;
  VolumeLocations locations =
      locate_volumes({.state = parts_.state,
                      .market = round_.market,
                      .job = job,
                      .stage = stage.second,
                      .instance = index,
                      .home = home.value_or(AgentId()),
                      .is_new_leader = round_.now < parts_.begun + reconnect_time});
  if (locations.problem.empty() && round_.market.volumes != nullptr)
    locations.problem = reasons::volume_unavailable.of(
        master::why_volumes_are_unconfirmed(parts_.state, *round_.market.volumes, job, index));
  auto command = record_volume_agents(parts_.state, project, locations.found);
  if (!command) command = record_followed(parts_.state, project, locations.followed);
  if (command) {
    round_.groups.emplace(project, *std::move(command));
  } else if (!locations.problem.empty()) {
    parts_.failures.refuse(stage, std::move(locations.problem));
  } else if (locations.unplaced.empty() || !round_.groups.contains(project)) {
    return locations;
  }
  round_.wake_at(round_.now + std::chrono::seconds(1));
  return std::nullopt;
}

void Placer::launch(Place&& place) {
  const AgentId& agent = place.launch.agent;
  parts_.instances.launching(place.instance, place.launch.task.id, agent, place.attempt,
                             round_.now);
  // The rest of the room that was made may suit somebody who had no turn since.
  if (parts_.room_maker.use(agent, place.stage, round_.market.allocator)) round_.next = round_.now;
  ++parts_.counts.placed;
  ++round_.placed;
  parts_.gathering.on_launch(parts_.instances.waiting().jobs().at(place.stage.first), round_.now);
  parts_.backfill.on_launch(round_.now, place.stage);
  const JobSpec& job = parts_.job_of(place.stage);
  round_.group_rooms.on_launched(job.stages[place.stage.second], agent);
  std::vector<VolumeHome> homes = parts_.homes.missing_on(agent, job, place.instance.index);
  if (homes.empty()) return round_.effects.launches.push_back(std::move(place.launch));
  Newcomers& newcomers = newcomers_[job.service];
  std::ranges::move(homes, std::back_inserter(newcomers.homes));
  newcomers.launches.push_back(std::move(place.launch));
}

void Placer::give_back(const Place& place) {
  const auto& [agent, task, account, reserved] = place.launch;
  round_.market.allocator.recover(jobs_framework(), agent, task.resources, Time::min(), account);
  if (!reserved.empty()) round_.market.reserved->give_back(agent, reserved);
  parts_.rooms.give_back(agent, task.resources - AgentResources{.reserved = reserved}.total(),
                         round_.market);
  if (const auto address = address_of_task(task)) parts_.addresses.release(*address);
  const JobSpec& job = parts_.job_of(place.stage);
  chooser_.compared().add_tasks(*parts_.state.find(agent), job, place.stage.second, -1);
}

Resources Placer::resources_with_ports(const StageKey& stage, const AgentRecord& agent,
                                       bool has_address) {
  const JobRecord& record = parts_.instances.record(stage.first);
  const StageSpec& spec = record.spec.stages[stage.second];
  const Resources& offered = parts_.rooms.find(agent.id)->free_for(spec);
  const NetworkSettings& network = spec.settings.network;
  const bool maps_ports =
      network.mode == NetworkMode::cluster && (!has_address || is_local_network(agent.network));
  // Published ports are open on every machine, so tasks get them only as a last resort.
  std::optional<Resources> unpublished;
  if (!network.ports.empty() || maps_ports) {
    if (const auto span = span_with_ports(port_span_, offered); span != port_span_) {
      port_span_ = span;
      published_ = all_published_ports(parts_.state, span.value());
    }
    unpublished = offered - published_;
    if (!with_mapped_ports(spec.resources, network, *unpublished)) unpublished.reset();
  }
  const Resources& free = unpublished ? *unpublished : offered;
  Resources need =
      network.ports.empty() ? spec.resources : *with_mapped_ports(spec.resources, network, free);
  if (is_batch_gang(record, stage.second)) need = with_gang_port(spec, need, free);
  // Tasks behind one router need no mappings for each other, but published ports do.
  if (!maps_ports || record.spec.kind != JobKind::service) return need;
  // Without a router, nothing would keep other machines from the ports of EXPOSE.
  if (has_address || !record.has_safe_defaults || is_loopback(agent.endpoint)) {
    need = with_spare_ports(spec.settings, spec.resources, free,
                            has_address ? count_ports(agent.total) / 10 : 0);
    if (parts_.port_quota_of(stage, round_.market, agent.id).can_spare(count_ports(need)))
      return need;
  }
  return with_spare_ports(spec.settings, spec.resources, free, count_ports(free));
}

void Placer::exclude_for_ports(const StageKey& stage, std::uint64_t ports,
                               std::vector<AgentRoom*>& excluded) {
  for (auto& [agent, room] : parts_.rooms.all()) {
    if (!room.is_closed && parts_.port_quota_of(stage, round_.market, agent).left() < ports)
      excluded.push_back(&room);
  }
}

bool Placer::refuse_for_quota(const StageKey& stage, std::string why) {
  if (why.empty()) return false;
  const StageSpec& spec = parts_.spec_of(stage);
  parts_.failures.refuse(stage,
                         reasons::quota_exceeded.of(std::move(why)).with("role", role_of(spec)));
  return true;
}

bool Placer::needs_address(const StageSpec& stage, const AgentRecord& agent) const {
  if (stage.settings.network.mode != NetworkMode::cluster) return false;
  const std::vector<AgentFeature>* features = parts_.rooms.features_of(agent.id);
  return agent.network.subnet != 0 || stage.settings.network.internal ||
         (features != nullptr && unmet_need({need_of_task_address}, *features).empty());
}

void Placer::give_address(TaskSpec& task, const SubnetAddress& address, const StageKey& stage,
                          std::uint32_t index) {
  task.labels[task_address_label] = address.text();
  task.command.environment["CLUSTER_ADDRESS"] = task_address_text(address.address);
  parts_.addresses.reserve(address, [&jobs = parts_.instances.jobs(), stage, index] {
    const auto job = jobs.find(stage.first);
    if (job == jobs.end() || job->second.stages.size() <= stage.second) return false;
    const auto& all = job->second.stages[stage.second].instances;
    return index < all.size() && all[index].state == Instance::State::launching;
  });
}

}  // namespace cluster::jobs
