#include "master/controllers/services/balance.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "api/model/holdings.hpp"
#include "api/model/job_reserves.hpp"
#include "base/task/task_ports.hpp"
#include "master/jobs/fit/instance_places.hpp"
#include "master/reserved_use.hpp"

namespace cluster::services {
namespace {

using jobs::InstancePlaces;
using jobs::PlaceRank;

struct Place {
  Resources free;
  bool is_active = false;  // It is not taken out of service, so the rules say how good it is.
  bool is_open = false;    // It gets new tasks.
  std::vector<const Instance*> instances;
};
using Places = std::map<AgentId, Place>;

Places places_of(const ClusterState& state, const Instances& now, const jobs::Ledger& bookings,
                 WallTime at) {
  Places places;
  for (const auto& [id, agent] : state.agents()) {
    Place& place = places[id];
    place.is_active = agent.state == AgentRecord::State::registered &&
                      agent.service == AgentRecord::Service::active;
    place.is_open =
        place.is_active && !agent.maintenance && bookings.against(id, *now.job, 0, at) == nullptr;
    if (place.is_open) place.free = unused_on(state, agent, now.job->spec.stages.front());
  }
  for (const Instance& one : now.all) {
    if (one.is_wanted && one.is_running) places[one.agent].instances.push_back(&one);
  }
  return places;
}

Unevenness unevenness_of(const Places& places, InstancePlaces& ranks) {
  Unevenness sum;
  for (const auto& [agent, place] : places) {
    if (!place.is_active || place.instances.empty()) continue;
    const std::uint64_t instances = place.instances.size();
    const std::optional<PlaceRank> rank = ranks.rank_of(agent, agent);
    sum.forbidden += rank ? 0 : instances;
    sum.crowded += rank ? instances * rank->crowded : 0;
    sum.missing += rank ? instances * rank->missing : 0;
    sum.pairs += instances * (instances - 1) / 2;
  }
  return sum;
}

// Returns the agent on which the job scheduler would start a further instance, or the one that runs
// on the agent `instead_of` now.
Places::iterator next_place(Places& places, InstancePlaces& ranks, const StageSpec& stage,
                            const AgentId& instead_of = {}) {
  auto best = places.end();
  std::pair<PlaceRank, Scalar> best_rank;
  for (auto place = places.begin(); place != places.end(); ++place) {
    if (!place->second.is_open) continue;
    const std::optional<PlaceRank> rank = ranks.rank_of(place->first, instead_of);
    if (!rank) continue;
    const std::pair value{*rank, Scalar() - place->second.free.cpus()};
    if (best != places.end() && value >= best_rank) continue;
    if (!jobs::has_room_for(stage, place->second.free)) continue;
    best = place;
    best_rank = value;
  }
  return best;
}

// Returns the agent whose instances gain most if one of them goes to `target`.
Places::iterator worst_place(Places& places, InstancePlaces& ranks, const AgentId& target) {
  auto worst = places.end();
  std::optional<PlaceRank> worst_rank;  // None: the rules forbid to stay, which is worst.
  const auto is_worse = [&](const std::optional<PlaceRank>& rank, const Place& place) {
    if (worst == places.end()) return true;
    if (rank) return worst_rank && *rank > *worst_rank;
    return worst_rank || place.instances.size() > worst->second.instances.size();
  };
  for (auto place = places.begin(); place != places.end(); ++place) {
    if (!place->second.is_active || place->second.instances.empty()) continue;
    const std::optional<PlaceRank> here = ranks.rank_of(place->first, place->first);
    if (!is_worse(here, place->second)) continue;
    const std::optional<PlaceRank> there = ranks.rank_of(target, place->first);
    if (!there || (here && *there >= *here)) continue;
    worst = place;
    worst_rank = here;
  }
  return worst;
}

}  // namespace

Resources unused_on(const ClusterState& state, const AgentRecord& agent, const StageSpec& stage) {
  if (!agent.reservations.empty() || uses_only_reserved(stage))
    return usable_by(stage, free_for_jobs(agent, master::open_tasks_on(state, agent.id)));
  Resources free = agent.total;
  const TasksOfAgent* its = state.tasks_of(agent.id);
  if (its == nullptr) return free;
  for (const HeldResources& held : its->held) {
    Resources all = *held.resources;
    for (const auto& [name, value] : held.resources->values()) {
      if (const auto* amount = std::get_if<Scalar>(&value)) {
        all.set(name, Scalar::thousandths(amount->in_thousandths() * held.tasks));
      }
    }
    free -= all;
  }
  return free;
}

MovePlan find_moves(const ClusterState& state, const Instances& now, const jobs::Ledger& bookings,
                    WallTime at, std::uint32_t count) {
  const StageSpec& stage = now.job->spec.stages.front();
  std::map<AgentId, std::uint32_t> used;
  bool is_spread = true;
  for (const Instance& one : now.all) {
    if (one.is_wanted && one.is_running && ++used[one.agent] > 1) is_spread = false;
  }
  if (is_spread && stage.settings.placement.empty()) return {};
  InstancePlaces ranks(state, *now.job);
  const auto is_ideal = [&](const auto& one) {
    return ranks.rank_of(one.first, one.first) == PlaceRank();
  };
  if (std::ranges::all_of(used, is_ideal)) return {};
  Places places = places_of(state, now, bookings, at);
  MovePlan plan{.moves = {}, .unevenness = unevenness_of(places, ranks)};
  // All replacements start before the first instance that moves has gone.
  InstancePlaces with_both = ranks;
  while (plan.moves.size() < count) {
    const auto target = next_place(places, with_both, stage);
    if (target == places.end()) break;
    const auto from = worst_place(places, ranks, target->first);
    if (from == places.end()) break;
    const Instance* moved = from->second.instances.back();
    plan.moves.emplace(moved->index, from->first);
    from->second.instances.pop_back();
    ranks.move(from->first, target->first);
    with_both.move(AgentId(), target->first);
    target->second.free -= stage.resources;
  }
  return plan;
}

Result<AgentId> find_new_home(const ClusterState& state, const Instances& now,
                              const jobs::Ledger& bookings, WallTime at, const HomeSearch& search) {
  const StageSpec& stage = now.job->spec.stages.front();
  Places places = places_of(state, now, bookings, at);
  places.erase(search.from);
  for (const auto& [agent, why] : search.excluded) places.erase(agent);
  for (auto& [agent, place] : places) {
    const auto promised = search.promised.find(agent);
    if (promised == search.promised.end()) continue;
    const bool is_enough = place.free.contains(promised->second);
    place.free = is_enough ? place.free - promised->second : Resources();
  }
  const auto instance = std::ranges::find(now.all, search.index, &Instance::index);
  const AgentId counted = instance == now.all.end() ? AgentId() : instance->agent;
  InstancePlaces ranks(state, *now.job, search.features);
  const auto none = [](std::string why) { return Error{Errc::not_found, std::move(why)}; };
  if (search.wanted.empty()) {
    Places others = places;
    for (const AgentId& agent : search.avoided) others.erase(agent);
    for (Places* some : {&others, &places}) {
      const auto best = next_place(*some, ranks, stage, counted);
      if (best != some->end()) return best->first;
    }
    return none("no other agent is in service, suits the instance and has room for it" +
                (search.excluded.empty() ? "" : "; " + search.excluded.begin()->second));
  }
  const std::string name = "agent " + search.wanted.value();
  if (const auto why = search.excluded.find(search.wanted); why != search.excluded.end()) {
    return none(name + " does not suit: " + why->second);
  }
  const Place& place = places[search.wanted];
  if (!place.is_active) return none(name + " is not in service");
  if (!place.is_open) return none(name + " is reserved, or its maintenance is scheduled");
  if (!jobs::has_room_for(stage, place.free)) return none("too little is free on " + name);
  if (!ranks.rank_of(search.wanted, counted)) {
    return none(name + " does not support the service's settings, or a placement rule forbids it");
  }
  return search.wanted;
}

}  // namespace cluster::services
