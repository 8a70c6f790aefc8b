#include "jobs/rooms.hpp"

#include <algorithm>
#include <utility>

namespace cluster::jobs {

void Rooms::begin(Time now, const Market& market) {
  std::erase_if(trials_, [&](const auto& trial) { return trial.second <= now; });
  changed_ = std::exchange(closed_, {});
  for (Allocator::Room& room : market.allocator.take_changed_rooms()) {
    AgentFacts facts = market.facts_of(room.agent);
    features_[room.agent] = std::move(facts.features);
    changed_.insert(room.agent);
    if (room.free.empty()) {
      rooms_.erase(room.agent);
    } else {
      rooms_[room.agent] = {.free = std::move(room.free), .has_problem = facts.has_problem};
    }
  }
  for (const AgentId& agent : changed_) {
    AgentRoom* room = find(agent);
    if (room == nullptr) continue;
    room->is_closed = room->has_problem && trials_.contains(agent);
    if (room->is_closed) {
      closed_.insert(agent);
    } else {
      on_grown(*room);
    }
  }
}

void Rooms::on_grown(const AgentRoom& room) {
  std::erase_if(too_much_, [&](const Resources& need) { return room.free.contains(need); });
}

bool Rooms::is_full_for(const Resources& need) {
  const auto is_part = [&](const Resources& one) { return need.contains(one); };
  if (std::ranges::any_of(too_much_, is_part)) return true;
  const bool has_room = std::ranges::any_of(rooms_, [&](const auto& item) {
    return !item.second.is_closed && item.second.free.contains(need);
  });
  if (has_room) return false;
  std::erase_if(too_much_, [&](const Resources& one) { return one.contains(need); });
  too_much_.push_back(need);
  return true;
}

AgentRoom* Rooms::find(const AgentId& agent) {
  const auto room = rooms_.find(agent);
  return room == rooms_.end() ? nullptr : &room->second;
}

const AgentRoom* Rooms::find(const AgentId& agent) const {
  const auto room = rooms_.find(agent);
  return room == rooms_.end() ? nullptr : &room->second;
}

bool Rooms::has_new(const Resources& need) const {
  return std::ranges::any_of(changed_, [&](const AgentId& agent) {
    const auto room = rooms_.find(agent);
    return room != rooms_.end() && !room->second.is_closed && room->second.free.contains(need);
  });
}

void Rooms::take(Time now, const AgentId& agent, const Resources& resources) {
  AgentRoom& room = rooms_.at(agent);
  room.free -= resources;
  if (!room.has_problem) return;
  trials_[agent] = now + trial_interval_;
  close(agent);
}

void Rooms::give_back(const AgentId& agent, const Resources& resources) {
  AgentRoom& room = rooms_.at(agent);
  room.free += resources;
  room.is_closed = false;
  closed_.erase(agent);
  trials_.erase(agent);
  on_grown(room);
}

void Rooms::refresh(const AgentId& agent, const Market& market) {
  const auto [room, is_new] = rooms_.try_emplace(agent);
  room->second.free = market.allocator.available(agent);
  if (is_new) room->second.has_problem = market.facts_of(agent).has_problem;
}

void Rooms::close(const AgentId& agent) {
  rooms_.at(agent).is_closed = true;
  closed_.insert(agent);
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
