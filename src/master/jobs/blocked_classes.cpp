#include "master/jobs/blocked_classes.hpp"

#include <algorithm>

namespace cluster::jobs {

void Blockage::add_need(const StageSpec& stage) {
  const bool may_reclaim = is_best_effort(stage);
  needs.emplace(stage.resources.to_string() + (may_reclaim ? " best-effort" : ""),
                RoomNeed{stage.resources, may_reclaim});
}

const Blockage* BlockedClasses::find(const JobClass& its_class) const {
  const auto found = blocked_.find(its_class);
  return found == blocked_.end() ? nullptr : &found->second;
}

std::shared_ptr<PlaceWatch> BlockedClasses::find_watch(const std::string& demand) const {
  const auto found = watches_.find(demand);
  return found == watches_.end() ? nullptr : found->second;
}

void BlockedClasses::activate(const JobClass& its_class) {
  const bool was_blocked = blocked_.contains(its_class);
  if (was_blocked) remove(its_class);
  active_.emplace(its_class, was_blocked);
}

void BlockedClasses::remove(const JobClass& its_class) {
  active_.erase(its_class);
  const auto known = blocked_.extract(its_class);
  if (!known) return;
  timers_.erase({known.mapped().until, its_class});
  for (const Trigger& trigger : known.mapped().triggers) {
    const auto waiters = waiters_.find(trigger);
    waiters->second.erase(its_class);
    if (!waiters->second.empty()) continue;
    waiters_.erase(waiters);
    if (trigger.kind == Trigger::Kind::room) needs_.erase(trigger.name);
    if (trigger.kind == Trigger::Kind::places) watches_.erase(trigger.name);
  }
}

void BlockedClasses::block(const JobClass& its_class, Blockage blockage) {
  remove(its_class);
  if (!blockage.is_lasting)
    blockage = {.failures = std::move(blockage.failures), .until = Time::min()};
  for (const auto& [text, need] : std::exchange(blockage.needs, {})) {
    blockage.triggers.insert({Trigger::Kind::room, text});
    if (needs_.emplace(text, need).second) add_least(need);
  }
  for (const auto& [text, watch] : std::exchange(blockage.watches, {})) {
    blockage.triggers.insert({Trigger::Kind::places, text});
    watches_.emplace(text, watch);
  }
  for (const Trigger& trigger : blockage.triggers) waiters_[trigger].insert(its_class);
  if (blockage.until != time_never) timers_.emplace(blockage.until, its_class);
  blocked_.emplace(its_class, std::move(blockage));
}

void BlockedClasses::on(Trigger trigger) {
  if (waiters_.contains(trigger)) fired_.insert(std::move(trigger));
}

void BlockedClasses::review(Time now, const ClusterState& state, Rooms& rooms,
                            Allocator& allocator) {
  using Kind = Trigger::Kind;
  for (std::string& role : allocator.take_changed_quotas()) on({Kind::quota, std::move(role)});
  for (const AgentId& agent : rooms.touched()) {
    on({Kind::agent, agent.value()});
    if (rooms.with_reserves().contains(agent)) on({Kind::reserves});
  }
  for (const auto& [text, watch] : watches_) {
    for (const AgentId& agent : rooms.touched()) watch->update(state, rooms, agent);
    if (watch->is_satisfied()) on({Kind::places, text});
  }
  if (allocator.has_best_effort()) on({Kind::victims});
  const auto has_new = [&](const RoomNeed& need) {
    return rooms.has_new(need.resources, need.may_reclaim);
  };
  if (std::ranges::any_of(least_, has_new)) {
    least_.clear();
    for (const auto& [text, need] : needs_) {
      if (has_new(need)) {
        on({Kind::room, text});
      } else {
        add_least(need);
      }
    }
  }
  // `activate` erases these entries, so it gets copies.
  for (const Trigger& trigger : std::exchange(fired_, {})) {
    while (waiters_.contains(trigger)) activate(JobClass(*waiters_.at(trigger).begin()));
  }
  while (!timers_.empty() && timers_.begin()->first <= now)
    activate(JobClass(timers_.begin()->second));
}

void BlockedClasses::add_least(const RoomNeed& need) {
  if (std::ranges::any_of(least_, [&](const RoomNeed& one) { return need.contains(one); })) return;
  std::erase_if(least_, [&](const RoomNeed& one) { return one.contains(need); });
  least_.push_back(need);
}

}  // namespace cluster::jobs
