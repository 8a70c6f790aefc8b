#include "master/invariants.hpp"

#include <algorithm>
#include <cstdint>
#include <map>

#include "master/parts/agents.hpp"
#include "master/parts/offers.hpp"
#include "master/parts/reserves.hpp"
#include "master/parts/tasks.hpp"
#include "master/reservation_holder.hpp"

namespace cluster::master {
namespace {

// Scalars in thousandths, by name. Ranges and sets are not compared.
using Amounts = std::map<std::string, std::int64_t, std::less<>>;

void add(Amounts& to, const Resources& more) {
  for (const auto& [name, value] : more.values()) {
    if (const auto* scalar = std::get_if<Scalar>(&value)) to[name] += scalar->in_thousandths();
  }
}

std::string text_of(const Amounts& amounts) {
  Resources resources;
  for (const auto& [name, amount] : amounts) resources.set(name, Scalar::thousandths(amount));
  return resources.empty() ? "nothing" : resources.to_string();
}

}  // namespace

std::string broken_invariant(const Parts& parts) {
  if (parts.agents.is_starting()) return "";
  std::map<AgentId, Amounts> used;
  std::map<FrameworkId, Amounts> by_framework;
  for (const auto& [id, agent] : parts.state.agents()) {
    if (agent.state == AgentRecord::State::registered) used[id];
  }
  for (const auto& [id, framework] : parts.state.frameworks()) by_framework[id];
  const auto use = [&](const FrameworkId& framework, const AgentId& agent, const Resources& what) {
    // The allocator forgets what was used on agents that are lost.
    const auto found = used.find(agent);
    if (found == used.end()) return;
    add(found->second, what);
    add(by_framework[framework], what);
  };
  for (const auto& [key, task] : parts.state.tasks()) {
    if (!is_terminal(task.status.state)) use(key.framework, task.agent, task.resources);
  }
  for (const auto& [key, task] : parts.tasks.view()) {
    if (!task.committed) use(key.framework, task.agent, task.resources);
  }
  for (const auto& [id, offer] : parts.offers.outstanding().all()) {
    use(offer.grant.framework, offer.grant.agent, offer.grant.resources);
  }
  for (const auto& [id, kept] : parts.reserves.use().all()) {
    const auto found = used.find(id);
    if (found == used.end()) continue;
    for (const auto& [role, resources] : kept) add(found->second, resources);
  }
  for (auto& [id, amounts] : used) add(amounts, parts.allocator.allocated(reservation_holder(id)));
  for (auto& [id, amounts] : used) add(amounts, parts.allocator.allocated(restart_holder(id)));

  for (const auto& [id, amounts] : used) {
    if (parts.offers.is_settling(id)) continue;
    Amounts expected;
    add(expected, parts.state.find(id)->total);
    add(expected, parts.allocator.reclaimed(id));
    for (const auto& [name, amount] : amounts) expected[name] -= amount;
    std::erase_if(expected, [](const auto& one) { return one.second <= 0; });
    Amounts free;
    add(free, parts.allocator.available(id));
    if (free == expected) continue;
    return "the allocator has " + text_of(free) + " free on agent " + id.value() +
           ", but its tasks, launches and offers leave " + text_of(expected);
  }
  for (const auto& [id, amounts] : by_framework) {
    if (parts.offers.is_settling(id)) continue;
    Amounts allocated;
    add(allocated, parts.allocator.allocated(id));
    if (allocated == amounts) continue;
    return "the allocator counts " + text_of(allocated) + " for framework " + id.value() +
           ", but its tasks, launches and offers have " + text_of(amounts);
  }
  return "";
}

}  // namespace cluster::master
