#include "master/jobs/group_rooms.hpp"

#include <algorithm>
#include <utility>

#include "api/model/importance.hpp"
#include "api/model/pool.hpp"
#include "master/jobs/held/eviction_search.hpp"
#include "master/state/team_importance.hpp"

namespace cluster::jobs {
namespace {

// Returns an agent for each type that a pool may add.
std::vector<AgentRecord> declared_machine_types(const ClusterState& state) {
  std::vector<AgentRecord> types;
  for (const auto& pool : documents::pools.all(state)) {
    if (pool->state != PoolState::active || pool->spec.machines_max == 0) continue;
    for (const PoolMachineType& type : pool->spec.types) {
      AgentRecord agent;
      agent.total = assumed_resources(type);
      agent.attributes = type_attributes(pool->spec, type);
      const auto applies = [&](const std::string& one) {
        return has_attribute(agent.attributes, one);
      };
      if (std::ranges::none_of(pool->drained, applies)) types.push_back(std::move(agent));
    }
  }
  return types;
}

}  // namespace

Resources assumed_resources(const PoolMachineType& type) {
  const auto declared = Resources::parse(type.resources);
  Resources total = declared ? *declared : Resources();
  if (!total.values().contains("disk")) total.set("disk", Scalar::whole(1 << 20));
  if (!total.values().contains("ports")) total.set("ports", Ranges{{31'000, 32'001}});
  return total;
}

GroupRooms::GroupRooms(const ClusterState& state, Rooms& rooms, const Ledger& ledger,
                       const Allocator& allocator, GroupSizer& sizer, WallTime now)
    : state_(state),
      rooms_(rooms),
      ledger_(ledger),
      allocator_(allocator),
      sizer_(sizer),
      now_(now),
      begun_(sizer.update_begun(now)),
      has_pools_(!documents::pools.rows(state).empty()) {
  if (has_pools_) make_promises();  // Otherwise they concern only new groups.
}

void GroupRooms::make_promises() {
  if (std::exchange(has_promised_, true)) return;
  for (const GroupKey& key : begun_) {
    auto group = sizer_.demand_of(key, now_);
    if (!group || !group->home) continue;
    promise(*group->home, *group);
    groups_.emplace(key, *std::move(group));
  }
}

std::vector<AgentRoom*> GroupRooms::excluded_for(const StageSpec& stage) {
  std::vector<AgentRoom*> excluded;
  if (find(stage) != nullptr) {
    const std::set<AgentId>& suitable = agents_for(stage);
    if (suitable.empty() && !is_binding(stage)) return {};
    for (auto& [agent, room] : rooms_.all()) {
      if (!room.is_closed && !suitable.contains(agent)) excluded.push_back(&room);
    }
  } else if (has_pools_) {
    for (const auto& [agent, promised] : promised_) {
      AgentRoom* room = rooms_.find(agent);
      if (importance_.at(agent) < registry::waiting_importance_for(state_, stage, "*")) continue;
      // A task that has preempted others gets their room.
      if (room != nullptr && !room->is_closed && !ledger_.has_on(agent, HoldKind::preemption) &&
          has_room_for(stage, room->free) &&
          !has_room_for(stage, unpromised(stage, agent, Victims::none)))
        excluded.push_back(room);
    }
  }
  return excluded;
}

const std::set<AgentId>& GroupRooms::agents_for(const StageSpec& stage) {
  const GroupDemand* group = find(stage);
  const auto [known, is_new] = suitable_.try_emplace({group, preempts(stage)});
  std::set<AgentId>& suitable = known->second;
  if (!is_new || group == nullptr) return suitable;
  Filters filters(group->whole, 0);
  filters.set_needs(group->needs);
  const auto search = [&](Victims victims) {
    for (const auto& [id, agent] : state_.agents()) {
      const Resources free = unpromised(group->task(), id, victims);
      if (filters.judge({agent, rooms_.features_of(id), &free}).fits()) suitable.insert(id);
    }
  };
  search(Victims::none);
  if (!suitable.empty()) return suitable;
  const JobRecord* first = state_.find(group->whole.id);
  if (preempts(stage)) {
    search(Victims::evictable);
  } else if (first != nullptr && preempts_by_default(first->spec, 0) &&
             allocator_.has_best_effort()) {
    search(Victims::best_effort);
  }
  return suitable;
}

std::string GroupRooms::why_waiting(const StageSpec& stage) {
  const GroupDemand* group = find(stage);
  if (!has_pools_ || group == nullptr || !agents_for(stage).empty()) return {};
  const bool awaits_pool = is_binding(stage);
  if (!awaits_pool && (preempts(stage) || !rooms_.is_full_for(stage))) return {};
  const Resources& size = group->task().resources;
  const std::string needs = "its co-location group " + stage.settings.colocate + " needs " +
                            size.to_string() + " on one agent";
  if (awaits_pool) return needs + ", and waits for a pool to add one; see `cluster pools`";
  return needs + (is_within_quota(*group, size) ? ", and no active pool has a suitable machine type"
                                                : ", which exceeds its quota");
}

bool GroupRooms::is_binding(const StageSpec& stage) {
  const GroupDemand* group = find(stage);
  if (!has_pools_ || group == nullptr) return has_pools_;
  if (!machine_types_) machine_types_ = declared_machine_types(state_);
  const Filters filters(group->whole, 0);
  return is_within_quota(*group, group->task().resources) &&
         std::ranges::any_of(*machine_types_, [&](const AgentRecord& type) {
           return filters.judge({.agent = type, .free = &type.total}, of_standing).fits();
         });
}

bool GroupRooms::preempts(const StageSpec& stage) const {
  return may_evict(stage) || is_within_guarantee(stage, allocator_);
}

bool GroupRooms::is_within_quota(const GroupDemand& group, const Resources& more) const {
  const auto refusal =
      allocator_.refusal_of({jobs_framework(), AgentId(), more, account_of(group.whole, 0)});
  return !refusal || refusal->is_of_agent;
}

void GroupRooms::on_chosen(const StageSpec& stage, const AgentId& home) {
  if (const GroupDemand* group = find(stage); group != nullptr && !group->home)
    promise(home, *group);
  suitable_.clear();
}

void GroupRooms::on_launched(const StageSpec& stage, const AgentId& agent) {
  suitable_.clear();
  const auto promised = promised_.find(agent);
  if (promised != promised_.end() &&
      groups_.contains({stage.settings.project, stage.settings.colocate}) &&
      promised->second.compatible(stage.resources))
    promised->second -= stage.resources;
}

const GroupDemand* GroupRooms::find(const StageSpec& stage) {
  if (stage.settings.colocate.empty()) return nullptr;
  make_promises();
  const GroupKey key{stage.settings.project, stage.settings.colocate};
  if (const auto found = groups_.find(key); found != groups_.end()) return &found->second;
  auto group = sizer_.demand_of(key, now_);
  return group ? &groups_.emplace(key, *std::move(group)).first->second : nullptr;
}

Resources GroupRooms::unpromised(const StageSpec& stage, const AgentId& agent,
                                 Victims victims) const {
  const AgentRoom* room = rooms_.find(agent);
  Resources free = room == nullptr ? Resources() : usable_by(stage, room->free, room->reserved);
  if (const TasksOfAgent* tasks = victims == Victims::none ? nullptr : state_.tasks_of(agent)) {
    for (const HeldResources& held : tasks->held) {
      const bool gives_way =
          held.account.is_best_effort ||
          (victims == Victims::evictable && held.account.is_evictable &&
           (registry::importance_reaches(state_.tables(), role_of(stage), held.account.role) ||
            allocator_.is_guaranteed(role_of(stage), stage.resources, "*")));
      if (!gives_way || !free.compatible(*held.resources)) continue;
      for (std::uint32_t i = 0; i < held.tasks; ++i) free += *held.resources;
    }
    // Reclaimed capacity stays reserved by its lender.
    if (const Resources lent = allocator_.reclaimed(agent); free.compatible(lent)) free -= lent;
  }
  const auto promised = promised_.find(agent);
  if (promised != promised_.end() && free.compatible(promised->second)) free -= promised->second;
  return free;
}

// A group that has outgrown its agent would keep the rest of it idle for ever.
void GroupRooms::promise(const AgentId& home, const GroupDemand& group) {
  const AgentRecord* agent = state_.find(home);
  Resources& of_role = promised_to_roles_[group.task().settings.role];
  if (agent == nullptr || group.missing.empty() || !has_room_for(group.task(), agent->total) ||
      !of_role.compatible(group.missing) || !is_within_quota(group, of_role + group.missing))
    return;
  of_role += group.missing;
  if (promised_[home].compatible(group.missing)) promised_[home] += group.missing;
  const Importance own = registry::waiting_importance_for(state_, group.task(), "*");
  Importance& highest = importance_.try_emplace(home, own).first->second;
  highest = std::max(highest, own);
}

}  // namespace cluster::jobs
