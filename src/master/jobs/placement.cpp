// A round of placement: claims resources for waiting instances, and builds their tasks.
// serving_order.cpp picks the next stage, and agent_choice.cpp its agent.
#include <algorithm>
#include <iterator>

#include "base/reasons/reasons.hpp"
#include "base/task/task_ports.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/kept_files.hpp"
#include "master/jobs/pinned_images.hpp"
#include "master/jobs/reserved_claims.hpp"
#include "master/jobs/round.hpp"
#include "master/jobs/task.hpp"
#include "master/jobs/volume_locations.hpp"
#include "master/reserved_use.hpp"
#include "master/restored_volumes.hpp"
#include "master/state/disk_quota.hpp"
#include "master/state/quota_rules.hpp"

namespace cluster::jobs {

bool JobCore::wants_places() const {
  // Also room that was kept, and is not needed any more, becomes free in a round.
  return connected_ && !instances_.is_loading() && is_round_due_ &&
         (instances_.has_demand() || room_maker_.keeps_room() || holds_.is_due() ||
          reservations_.is_due() || holds_.awaited() || !holds_.gathered().empty() ||
          !kept_.empty());
}

void JobCore::place(Time now, const Market& market, JobEffects& effects) {
  placed_at_ = now;
  wall_ = clock_.wall + std::chrono::duration_cast<WallTime::duration>(now - clock_.now);
  if (holds_.awaited() && !instances_.has_demand()) holds_.await(std::nullopt);
  if (connected_ && !instances_.is_loading()) {
    kept_.load({.now = now, .wall = wall_});
    update_classes(now);
  }
  effects.withdrawn = holds_.limit_offers(market.allocator);
  update_reservations(now, market);
  if (!connected_ || instances_.is_loading()) return;
  is_round_due_ = is_limited_ = false;
  next_round_ = kept_.deadline();
  forbidden_.clear();
  const auto refusals = std::exchange(refused_, {});
  awaited_jobs_.clear();
  const auto waiting_of = [this](const StageKey& stage) { return count_waiting(stage); };
  room_maker_.review(now, waiting_of, market, effects.evictions);
  if (!instances_.has_demand()) return;
  // Room that was held for a job that no longer waits is open to others at once.
  if (holds_.awaited() && !stalled_.contains(holds_.awaited()->stage)) forget_starved();
  rooms_.begin(now, market);
  blocked_.review(now, registry_, rooms_, market.allocator);
  addresses_.review();
  Round round{
      .market = market,
      .effects = effects,
      .were_starved = std::exchange(starved_, {}),
      .group_rooms = GroupRooms(registry_, rooms_, room_maker_, market.allocator, groups_, wall_)};
  serve_restarts(now, round);
  begin_gathering(now, market, refusals);
  serve_all(now, round);
  round.next = std::min(round.next, review_gathering(now, market));
  if (!is_limited_) {
    make_room(now, round);
    round.next = std::min(round.next, hold_room(now, market));
  }
  std::ranges::copy(holds_.limit_offers(market.allocator), std::back_inserter(effects.withdrawn));
  for (auto& [name, groups] : round.groups)
    effects.first_launches.push_back({std::move(groups), {}});
  for (auto& [service, its] : round.newcomers) {
    effects.first_launches.push_back(
        {homes_.add(service, std::move(its.homes)), std::move(its.launches)});
  }
  next_round_ =
      std::min({round.next, rooms_.next_trial(), room_maker_.deadline(now), kept_.deadline()});
}

std::uint32_t JobCore::count_waiting(const StageKey& stage) const {
  const auto book = instances_.jobs().find(stage.first);
  if (book == instances_.jobs().end() || book->second.stages.size() <= stage.second) return 0;
  return JobInstances::launchable(book->second, book->second.stages[stage.second]);
}

// Places all instances of a gang or none. An instance of a service that has to start again joins
// the others.
bool JobCore::place_gang(Time now, const StageKey& stage, Round& round) {
  using State = Instance::State;
  const StageProgress& entry = instances_.jobs().at(stage.first).stages[stage.second];
  const auto has = [&](std::initializer_list<State> states) {
    bool is_found = false;
    entry.instances.for_each_used([&](std::uint32_t i) {
      is_found |= std::ranges::find(states, entry.instances[i].state) != states.end();
    });
    return is_found;
  };
  if (!has({State::launching, State::launched}) && has({State::resting})) return false;
  const JobRecord& job = instances_.record(stage.first);
  const StageSpec& spec = job.spec.stages[stage.second];
  std::string limit =
      why_gang_exceeds_limit(registry_, round.market.allocator, spec, entry.ready.size());
  if (!limit.empty()) {
    refused_[stage] = reasons::gang_too_large.of(std::move(limit));
    return false;
  }
  std::vector<Place> places;
  for (const std::uint32_t index : entry.ready) {
    auto place = find_place(now, stage, index, round);
    if (!place) {
      for (const Place& one : places) give_back(one, round);
      // The comparison has left out agents that were full meanwhile, and other gangs may share it.
      if (!places.empty()) round.agents.forget(stage);
      round.gang.clear();
      return false;
    }
    round.gang.push_back(registry_.find(place->launch.agent));
    places.push_back(*std::move(place));
  }
  round.gang.clear();
  if (is_batch_gang(job, stage.second) && places.size() == spec.instances) {
    std::vector<GangMember> members;
    for (Place& place : places)
      members.push_back({registry_.find(place.launch.agent), &place.launch.task});
    add_gang_environment(members);
  }
  for (Place& place : places) launch(now, std::move(place), round);
  return true;
}

// Finds a place for one of the ready instances. Those that return to their volumes wait for
// different agents, and all others for the same ones.
std::optional<JobCore::Place> JobCore::find_next(Time now, const StageKey& stage, Round& round) {
  const JobSpec& job = instances_.record(stage.first).spec;
  const std::set<std::uint32_t>& ready =
      instances_.jobs().at(stage.first).stages[stage.second].ready;
  if (volumes_of(job, 0).empty()) return find_place(now, stage, *ready.begin(), round);
  bool is_full = false;
  for (const std::uint32_t index : ready) {
    const bool may_run_anywhere = !homes_.home_of(job, index);
    if (may_run_anywhere && is_full) continue;
    if (auto place = find_place(now, stage, index, round)) return place;
    is_full = is_full || may_run_anywhere;
  }
  return std::nullopt;
}

// A round proposes one change of each project's groups, whose commit begins another round.
bool JobCore::awaits_group_commit(const StageSpec& stage, const Round& round) const {
  return round.groups.contains(stage.settings.project) &&
         lacks_group_home(registry_, stage.settings);
}

void JobCore::update_reservations(Time now, const Market& market) {
  if (reservations_.is_idle() && kept_.empty() && !kept_.is_due()) return;
  const auto is_launching = [this](const std::string& service, std::uint32_t index) {
    return std::ranges::any_of(instances_.names().called(service), [&](const JobQueueKey& order) {
      const JobProgress& book = instances_.jobs().at(order);
      if (instances_.record(order).spec.service != service || book.stages.empty()) return false;
      const auto& all = book.stages.front().instances;
      return index < all.size() && all[index].state == Instance::State::launching;
    });
  };
  const auto is_preempting = [this](const AgentId& agent) {
    return room_maker_.keeps_room_on(agent);
  };
  std::set<AgentId> changed = rooms_.collect(market.allocator);
  reservations_.update(market.allocator,
                       {.is_launching = is_launching, .is_preempting = is_preempting}, changed);
  kept_.update(now, market.allocator, std::move(changed));
  rooms_.collect(market.allocator);  // The update's own changes are no reason for another one.
}

// An instance that returns to its volumes may use what is reserved for it.
std::optional<JobCore::Place> JobCore::find_place(Time now, const StageKey& stage,
                                                  std::uint32_t index, Round& round) {
  const JobSpec& job = instances_.record(stage.first).spec;
  const std::optional<AgentId> home = homes_.home_of(job, index);
  Allocator& allocator = round.market.allocator;
  const Resources own =
      home ? reservations_.release(allocator, job.service, index, *home) : Resources();
  if (own.empty()) return claim_place(now, stage, index, false, round);
  rooms_.refresh(*home, round.market);
  auto place = claim_place(now, stage, index, true, round);
  if (!place) reservations_.restore(allocator, job.service, index, *home, own);
  rooms_.refresh(*home, round.market);
  return place;
}

// Returns the rooms in which a task would exceed its role's quota; none if it would in all.
std::optional<std::vector<AgentRoom*>> JobCore::rooms_beyond_quota(const StageKey& stage,
                                                                   const Account& account,
                                                                   Round& round) {
  const StageSpec& spec = instances_.record(stage.first).spec.stages[stage.second];
  if (uses_only_reserved(spec)) return std::vector<AgentRoom*>();
  const Allocator& allocator = round.market.allocator;
  const auto refusal = allocator.refusal_of({jobs_framework(), AgentId(), spec.resources, account});
  const bool is_refused = refusal && !refusal->is_of_agent;
  std::string why = is_refused ? refusal->why : why_limit_is_kept(stage, spec, allocator);
  if (why.empty() && round.gang.empty()) why = refusal_of_ports(stage, round.market);
  if (!refuse_for_quota(stage, std::move(why))) return std::vector<AgentRoom*>();
  if (!is_refused) return std::nullopt;
  const std::set<AgentId> allowed = agents_within_quota(spec, account, rooms_, allocator);
  if (allowed.empty()) return std::nullopt;
  return open_rooms_except(allowed, rooms_);
}

std::optional<JobCore::Place> JobCore::claim_place(Time now, const StageKey& stage,
                                                   std::uint32_t index, bool is_reserved,
                                                   Round& round) {
  const JobRecord& record = instances_.record(stage.first);
  const StageSpec& spec = record.spec.stages[stage.second];
  const Account account = account_of(record.spec, stage.second);
  auto excluded = rooms_beyond_quota(stage, account, round);
  if (!excluded) return std::nullopt;
  const std::optional<AgentId> home = homes_.home_of(record.spec, index, stage.second);
  const std::optional<VolumeLocations> volumes = find_volumes(now, stage, index, home, round);
  if (!volumes || awaits_group_commit(spec, round)) return std::nullopt;
  if (!volumes->holders.empty())
    std::ranges::copy(open_rooms_except(volumes->holders, rooms_), std::back_inserter(*excluded));
  if (home && std::ranges::count(*excluded, rooms_.find(*home)) > 0) return std::nullopt;
  const auto next_agent = [&] {
    return home ? choose_home(stage, *home)
                : choose_anywhere(now, stage, record, index, *excluded, round);
  };
  const auto number = static_cast<std::uint32_t>(stage.second);
  while (const AgentRecord* agent = next_agent()) {
    if (std::string why = why_second_writer(registry_, instances_, {stage.first.job, number, index},
                                            agent->id, round.gang);
        !why.empty()) {
      refused_[stage] = reasons::volume_unavailable.of(std::move(why));
      round.next = std::min(round.next, now + std::chrono::seconds(1));
      if (home) return std::nullopt;
      excluded->push_back(rooms_.find(agent->id));
      continue;
    }
    std::optional<SubnetAddress> address;
    if ((needs_address(spec, *agent) || needs_router(record, spec, *agent)) &&
        !(address = addresses_.find_free(registry_, *agent))) {
      refused_[stage] = reasons::no_address
                            .of("agent " + agent->hostname +
                                (agent->network.subnet != 0
                                     ? " has no free address in its subnet (--network-subnet-bits)"
                                     : " has no subnet: its --network-range is exhausted"))
                            .with("agent", agent->id.value());
      if (home) return std::nullopt;
      excluded->push_back(rooms_.find(agent->id));
      continue;
    }
    if (records_agent(now, spec, *volumes, agent->id, round)) return std::nullopt;
    Resources need = resources_with_ports(stage, *agent, address.has_value(), round);
    AgentResources parts = split_need(spec, need, rooms_.find(agent->id)->reserved);
    if (const std::uint64_t ports = count_ports(parts.unreserved);
        ports > 0 &&
        refuse_for_quota(stage, port_quota_of(stage, round.market, agent->id).refusal(ports))) {
      if (home || std::ranges::count(*excluded, rooms_.find(agent->id)) > 0) return std::nullopt;
      exclude_for_ports(stage, ports, round.market, *excluded);
      continue;
    }
    // No framework comes first on an agent that is kept from offers.
    if (is_reserved) round.market.allocator.set_kept(agent->id, true);
    const bool is_refused = !claim_parts(agent->id, parts, account, round.market);
    if (is_reserved)
      round.market.allocator.set_kept(agent->id, room_maker_.keeps_room_on(agent->id));
    if (is_refused) {
      rooms_.close(agent->id);
      continue;
    }
    rooms_.take(now, agent->id, parts.unreserved, round.market);
    // The counts of all stages that compare their tasks with this one change.
    round.agents.add_tasks(*agent, record.spec, stage.second, 1);

    const std::uint32_t attempt = next_attempt(record, record.tasks[number][index]);
    TaskSpec task = task_of(record.spec, JobRef{stage.first.job, number, index, attempt});
    add_outputs(task, record, instances_.jobs().at(stage.first).stages[stage.second].after,
                registry_, rooms_.features_of(agent->id));
    pin_images(registry_, record.spec, rooms_.features_of(agent->id), task);
    drop_optional_settings(task, rooms_.features_of(agent->id));
    task.resources = std::move(need);
    if (task.settings.mem_burst)
      task.settings.mem_burst = !registry::has_memory_limit(registry_, task.job_role);
    if (!task.settings.volumes.empty() && unmet_by(agent->id, {"limits"}).empty())
      registry::restrict_over_disk_limit(registry_, record.spec, spec, task.settings);
    if (task.settings.keep_files) label_kept_files(registry_, record, task);
    task.labels.erase(task_address_label);
    if (address) give_address(task, *address, stage, index);
    protect_ports(task, record, *agent, registry_);
    if (!excluded->empty() || parts.has_reserved()) refused_.erase(stage);
    if (const Executors executors = executors_of(record, spec)) {
      task.settings.executor = executors->at(agent->id).value();
    }
    return Place{.stage = stage,
                 .instance = {stage.first.job, number, index},
                 .attempt = attempt,
                 .launch = {agent->id, std::move(task), account, std::move(parts.reserved)}};
  }
  if (!volumes->holders.empty()) {
    refused_.try_emplace(stage, volumes->waits);
    round.next = std::min(round.next, now + std::chrono::seconds(1));  // Reports are no events.
  }
  return std::nullopt;
}

// Returns true if the task starts only after this agent is committed for its group or new volumes.
bool JobCore::records_agent(Time now, const StageSpec& spec, const VolumeLocations& volumes,
                            const AgentId& agent, Round& round) {
  const std::string& project = spec.settings.project;
  if (lacks_group_home(registry_, spec.settings)) {
    if (auto groups = record_group_home(registry_, spec.settings, agent)) {
      round.groups.emplace(project, *std::move(groups));
      round.group_rooms.on_chosen(spec, agent);
    }
  } else {
    if (volumes.unplaced.empty()) return false;
    std::map<std::string, FollowedVolume> places;
    for (const std::string& name : volumes.unplaced) places[name] = {agent.value(), role_of(spec)};
    auto command = record_followed(registry_, project, places);
    if (!command) return false;
    round.groups.emplace(project, *std::move(command));
  }
  // The commit begins another round. The timer covers a refusal.
  round.next = std::min(round.next, now + std::chrono::seconds(1));
  return true;
}

// Returns none if the task has to wait, for example until the agents of its volumes are committed.
std::optional<VolumeLocations> JobCore::find_volumes(Time now, const StageKey& stage,
                                                     std::uint32_t index,
                                                     const std::optional<AgentId>& home,
                                                     Round& round) {
  constexpr Duration reconnect_time = std::chrono::seconds(10);
  if (home && home->empty()) return VolumeLocations();  // It is held back for another reason.
  const JobSpec& job = instances_.record(stage.first).spec;
  const std::string& project = job.stages[stage.second].settings.project;
  VolumeLocations locations = locate_volumes({.state = registry_,
                                              .market = round.market,
                                              .job = job,
                                              .stage = stage.second,
                                              .instance = index,
                                              .home = home.value_or(AgentId()),
                                              .is_new_leader = now < begun_ + reconnect_time});
  if (locations.problem.empty() && round.market.volumes != nullptr)
    locations.problem = reasons::volume_unavailable.of(
        master::why_volumes_are_unconfirmed(registry_, *round.market.volumes, job, index));
  auto command = record_volume_agents(registry_, project, locations.found);
  if (!command) command = record_followed(registry_, project, locations.followed);
  if (command) {
    round.groups.emplace(project, *std::move(command));
  } else if (!locations.problem.empty()) {
    refused_[stage] = std::move(locations.problem);
  } else if (locations.unplaced.empty() || !round.groups.contains(project)) {
    return locations;
  }
  round.next = std::min(round.next, now + std::chrono::seconds(1));
  return std::nullopt;
}

void JobCore::launch(Time now, Place&& place, Round& round) {
  const AgentId& agent = place.launch.agent;
  instances_.launching(place.instance, place.launch.task.id, agent, place.attempt, now);
  // The rest of the room that was made may suit somebody who had no turn since.
  if (room_maker_.use(agent, place.stage, round.market.allocator)) round.next = now;
  ++counts_.placed;
  ++round.placed;
  const JobClass& its_class = instances_.waiting().jobs().at(place.stage.first);
  waits_.find(its_class)->served_at = now;
  holds_.on_launch(its_class, now);
  if (stalled_.erase(place.stage) > 0) {
    const JobProgress& book = instances_.jobs().at(place.stage.first);
    if (JobInstances::launchable(book, book.stages[place.stage.second]) > 0)
      stalled_[place.stage] = now;
  }
  const JobSpec& job = instances_.record(place.stage.first).spec;
  round.group_rooms.on_launched(job.stages[place.stage.second], agent);
  std::vector<VolumeHome> homes = homes_.missing_on(agent, job, place.instance.index);
  if (homes.empty()) return round.effects.launches.push_back(std::move(place.launch));
  Round::Newcomers& newcomers = round.newcomers[job.service];
  std::ranges::move(homes, std::back_inserter(newcomers.homes));
  newcomers.launches.push_back(std::move(place.launch));
}

void JobCore::give_back(const Place& place, Round& round) {
  const auto& [agent, task, account, reserved] = place.launch;
  round.market.allocator.recover(jobs_framework(), agent, task.resources, Time::min(), account);
  if (!reserved.empty()) round.market.reserved->give_back(agent, reserved);
  rooms_.give_back(agent, task.resources - AgentResources{.reserved = reserved}.total(),
                   round.market);
  if (const auto address = address_of_task(task)) addresses_.release(*address);
  const JobSpec& job = instances_.record(place.stage.first).spec;
  round.agents.add_tasks(*registry_.find(agent), job, place.stage.second, -1);
}

}  // namespace cluster::jobs
