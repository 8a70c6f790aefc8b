#include "api/model/job_reserves.hpp"

#include <algorithm>
#include <utility>

#include "api/model/holdings.hpp"
#include "api/model/job.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster {
namespace {

// The kind of a resource may change when its agent restarts.
void add_matching(Resources& to, const Resources& more) {
  if (to.compatible(more)) to += more;
}
void remove_matching(Resources& from, const Resources& part) {
  if (from.compatible(part)) from -= part;
}

bool belongs_to_framework(const AgentRecord& agent, const Holders& holders) {
  return std::ranges::any_of(holders, [](const Holder& one) { return !one.labels.empty(); }) ||
         std::ranges::count(agent.volumes, holders, &Volume::holders) > 0;
}

bool may_use_reservation(const StageSpec& stage, const Reservation& one) {
  return uses_reserved(stage) && rules::is_role_within(role_of(stage), one.holders.back().role);
}

}  // namespace

AgentResources free_for_jobs(const AgentRecord& agent,
                             const std::vector<const TaskRecord*>& tasks) {
  Resources held;
  std::vector<Reservation> taken;
  for (const TaskRecord* task : tasks) {
    add_matching(held, task->resources);
    taken.insert(taken.end(), task->details->reserved.begin(), task->details->reserved.end());
  }
  return free_for_jobs(agent, std::move(held), taken);
}

AgentResources free_for_jobs(const AgentRecord& agent, Resources held,
                             const std::vector<Reservation>& taken) {
  for (const Reservation& one : taken) remove_matching(held, one.resources);
  AgentResources free{.unreserved = registry::left_within(agent, {})};
  // Tasks may still use what the agent has reserved since they began.
  Resources excess = held;
  remove_matching(excess, free.unreserved);
  remove_matching(free.unreserved, held);
  for (const Reservation& one : agent.reservations) {
    if (belongs_to_framework(agent, one.holders)) continue;
    Resources left = registry::left_within(agent, one.holders);
    remove_matching(left, excess);
    for (const Reservation& part : taken) {
      if (part.holders == one.holders) remove_matching(left, part.resources);
    }
    free.add(Reservation{one.holders, std::move(left)});
  }
  return free;
}

Resources usable_by(const StageSpec& stage, const Resources& unreserved,
                    const std::vector<Reservation>& reserved) {
  Resources usable;
  for (const Reservation& one : reserved) {
    if (may_use_reservation(stage, one)) add_matching(usable, one.resources);
  }
  if (!uses_only_reserved(stage)) {
    add_matching(usable, unreserved);
  } else if (const auto found = unreserved.values().find("ports");
             found != unreserved.values().end()) {
    Resources ports;
    ports.set("ports", found->second);
    add_matching(usable, ports);
  }
  return usable;
}

Resources usable_total(const StageSpec& stage, const AgentRecord& agent) {
  return usable_by(stage, free_for_jobs(agent));
}

Resources usable_after(const StageSpec& stage, const TaskRecord& task) {
  Resources unreserved = task.resources;
  if (task.details->reserved.empty() && !uses_reserved(stage)) return unreserved;
  for (const Reservation& one : task.details->reserved) remove_matching(unreserved, one.resources);
  return usable_by(stage, unreserved, task.details->reserved);
}

AgentResources split_need(const StageSpec& stage, Resources need,
                          const std::vector<Reservation>& free) {
  AgentResources parts{.unreserved = std::move(need)};
  for (std::size_t i = free.size(); i-- > 0;) {
    const Reservation& one = free[i];
    if (!may_use_reservation(stage, one) || !parts.unreserved.compatible(one.resources)) continue;
    Resources rest = parts.unreserved - one.resources;
    parts.add(Reservation{one.holders, parts.unreserved - rest});
    parts.unreserved = std::move(rest);
  }
  return parts;
}

std::string why_reservations_exclude(const StageSpec& stage, const AgentRecord& agent) {
  if (agent.reservations.empty() && !uses_only_reserved(stage)) return {};
  if (!agent.total.contains(stage.resources)) return {};
  const Resources missing = stage.resources - usable_total(stage, agent);
  if (missing.empty()) return {};
  std::string names;
  for (const auto& [name, value] : missing.values()) names += (names.empty() ? "" : " and ") + name;
  const std::string reserved = "reserved for role " + role_of(stage);
  const std::string kind = uses_only_reserved(stage) ? reserved
                           : uses_reserved(stage)    ? "unreserved or " + reserved
                                                     : "unreserved";
  const bool has_foreign = std::ranges::any_of(agent.reservations, [&](const Reservation& one) {
    return may_use_reservation(stage, one) && belongs_to_framework(agent, one.holders);
  });
  return "too little of its " + names + " is " + kind +
         (has_foreign ? ", apart from frameworks' reservations with labels or volumes" : "");
}

}  // namespace cluster
