#include "master/jobs/rooms.hpp"

#include <algorithm>
#include <utility>

#include "master/reserved_use.hpp"

namespace cluster::jobs {
namespace {

// `Chooser::choose_apart_from` handles the problems that one user's tasks may have caused.
bool troubles_everybody(const AgentFacts& facts) {
  return facts.has_problem && !facts.skips_trials;
}

// True if one of the rooms `fits`. `misses` remembers the smallest needs for which none did.
bool search_rooms(std::vector<Resources>& misses, const Resources& need, const auto& rooms,
                  const auto& fits) {
  const auto is_part = [&](const Resources& one) { return need.contains(one); };
  if (rooms.empty() || std::ranges::any_of(misses, is_part)) return false;
  if (std::ranges::any_of(rooms, fits)) return true;
  std::erase_if(misses, [&](const Resources& one) { return one.contains(need); });
  misses.push_back(need);
  return false;
}

}  // namespace

std::set<AgentId> Rooms::collect(Allocator& allocator) {
  std::set<AgentId> agents;
  for (Allocator::Room& room : allocator.take_changed_rooms()) {
    collected_[room.agent] = std::move(room.free);
    agents.insert(std::move(room.agent));
  }
  return agents;
}

void Rooms::begin(Time now, const Market& market) {
  std::erase_if(trials_, [&](const auto& trial) { return trial.second <= now; });
  changed_ = std::exchange(closed_, {});
  not_new_ = {};
  collect(market.allocator);
  touched_ = changed_;
  for (auto& [agent, free] : std::exchange(collected_, {})) {
    AgentFacts facts = market.facts_of(agent);
    features_[agent] = std::move(facts.features);
    touched_.insert(agent);
    AgentRoom& room = rooms_[agent];
    const Scalar before = room.free.cpus();
    update_best_effort(agent, room, market.allocator);
    update_reserves(agent, room, market);
    if (free.empty() && !room.best_effort && room.reserved.empty()) {
      by_cpus_.erase({Scalar() - before, agent});
      rooms_.erase(agent);
      changed_.erase(agent);
    } else {
      room.free = std::move(free);
      room.has_problem = troubles_everybody(facts);
      rank(agent, room, before);
      changed_.insert(agent);
    }
  }
  for (const AgentId& agent : changed_) {
    AgentRoom* room = find(agent);
    room->is_closed = room->has_problem && trials_.contains(agent);
    if (room->is_closed) {
      closed_.insert(agent);
    } else {
      on_grown(*room);
    }
  }
}

void Rooms::rank(const AgentId& agent, AgentRoom& room, Scalar cpus_before) {
  const Scalar used = Scalar() - room.free.cpus();
  if (auto known = by_cpus_.extract({Scalar() - cpus_before, agent})) {
    known.key().first = used;
    by_cpus_.insert(std::move(known));
  } else {
    by_cpus_.emplace(std::pair(used, agent), &room);
  }
}

void Rooms::update_best_effort(const AgentId& agent, AgentRoom& room, const Allocator& allocator) {
  if (room.best_effort) by_best_effort_cpus_.erase({Scalar() - room.best_effort->cpus(), agent});
  room.best_effort.reset();
  auto current = allocator.best_effort_room(agent);
  if (!current) return;
  by_best_effort_cpus_.emplace(std::pair(Scalar() - current->free.cpus(), agent), &room);
  room.best_effort = std::move(current->free);
}

void Rooms::update_reserves(const AgentId& agent, AgentRoom& room, const Market& market) {
  room.with_reserved.clear();
  if (market.reserved != nullptr) room.reserved = market.reserved->open_on(agent);
  if (room.reserved.empty()) {
    with_reserves_.erase(agent);
  } else {
    with_reserves_.insert(agent);
  }
}

bool Rooms::fits_with_reserves(const StageSpec& stage) const {
  return uses_reserved(stage) && std::ranges::any_of(with_reserves_, [&](const AgentId& agent) {
           const AgentRoom& room = rooms_.at(agent);
           return !room.is_closed && room.free_for(stage).contains(stage.resources);
         });
}

bool Rooms::has_new(const StageSpec& stage) {
  return has_new(stage.resources, is_best_effort(stage)) || fits_with_reserves(stage);
}

bool Rooms::is_full_for(const StageSpec& stage) {
  return (uses_only_reserved(stage) || is_full_for(stage.resources, is_best_effort(stage))) &&
         !fits_with_reserves(stage);
}

const Rooms::ByCpus& Rooms::by_cpus(const StageSpec& stage) const {
  if (!is_best_effort(stage) || by_best_effort_cpus_.empty()) return by_cpus_;
  return by_cpus_.begin()->first < by_best_effort_cpus_.begin()->first ? by_cpus_
                                                                       : by_best_effort_cpus_;
}

void Rooms::on_grown(const AgentRoom& room) {
  for (const bool may_reclaim : {false, true}) {
    const auto fits = [&](const Resources& need) {
      return room.free_for(may_reclaim).contains(need);
    };
    std::erase_if(too_much_[may_reclaim ? 1 : 0], fits);
    std::erase_if(not_new_[may_reclaim ? 1 : 0], fits);
  }
}

bool Rooms::is_full_for(const Resources& need, bool may_reclaim) {
  return !search_rooms(too_much_[may_reclaim ? 1 : 0], need, rooms_, [&](const auto& item) {
    return !item.second.is_closed && item.second.free_for(may_reclaim).contains(need);
  });
}

AgentRoom* Rooms::find(const AgentId& agent) {
  const auto room = rooms_.find(agent);
  return room == rooms_.end() ? nullptr : &room->second;
}

const AgentRoom* Rooms::find(const AgentId& agent) const {
  const auto room = rooms_.find(agent);
  return room == rooms_.end() ? nullptr : &room->second;
}

bool Rooms::has_new(const Resources& need, bool may_reclaim) {
  if (changed_.size() >= rooms_.size() && is_full_for(need, may_reclaim))
    return false;  // This search is faster.
  return search_rooms(not_new_[may_reclaim ? 1 : 0], need, changed_, [&](const AgentId& agent) {
    const auto room = rooms_.find(agent);
    return room != rooms_.end() && !room->second.is_closed &&
           room->second.free_for(may_reclaim).contains(need);
  });
}

void Rooms::take(Time now, const AgentId& agent, const Resources& resources, const Market& market) {
  AgentRoom& room = rooms_.at(agent);
  const Scalar before = room.free.cpus();
  room.free -= resources;
  update_reserves(agent, room, market);
  rank(agent, room, before);
  if (room.best_effort) refresh(agent, market);
  if (!room.has_problem) return;
  trials_[agent] = now + trial_interval_;
  close(agent);
}

void Rooms::give_back(const AgentId& agent, const Resources& resources, const Market& market) {
  AgentRoom& room = rooms_.at(agent);
  const Scalar before = room.free.cpus();
  room.free += resources;
  update_reserves(agent, room, market);
  rank(agent, room, before);
  if (room.best_effort) refresh(agent, market);
  room.is_closed = false;
  closed_.erase(agent);
  trials_.erase(agent);
  on_grown(room);
}

void Rooms::refresh(const AgentId& agent, const Market& market) {
  const auto [room, is_new] = rooms_.try_emplace(agent);
  const Scalar before = room->second.free.cpus();
  room->second.free = market.allocator.available(agent);
  rank(agent, room->second, before);
  update_reserves(agent, room->second, market);
  update_best_effort(agent, room->second, market.allocator);
  if (is_new) room->second.has_problem = troubles_everybody(market.facts_of(agent));
  on_grown(room->second);
}

void Rooms::close(const AgentId& agent) {
  rooms_.at(agent).is_closed = true;
  closed_.insert(agent);
}

void Rooms::reopen(AgentRoom& room) {
  room.is_closed = false;
  on_grown(room);
}

Time Rooms::next_trial() const {
  Time next = time_never;
  for (const auto& [agent, at] : trials_) next = std::min(next, at);
  return next;
}

const std::vector<AgentFeature>* Rooms::features_of(const AgentId& agent) const {
  const auto known = features_.find(agent);
  return known == features_.end() ? nullptr : &known->second.get();
}

}  // namespace cluster::jobs
