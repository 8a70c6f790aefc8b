#include "master/state/reservation_access.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/task/spec_rules.hpp"

namespace cluster::registry {

bool sees_reservations_of(std::string_view role, const CallerRights& rights) {
  while (!role.empty() && !rights.sees_role(std::string(role))) role = rules::role_around(role);
  return !role.empty();
}

AgentRecord without_hidden_reservations(AgentRecord agent, const CallerRights& rights) {
  if (agent.reservations.empty() || rights.allows(Right::view, {})) return agent;
  const auto is_visible = [&](const Holders& holders) {
    return sees_reservations_of(holders.back().role, rights);
  };
  // A reservation is a part of those around it, so they stay with it.
  std::vector<Holders> shown;
  for (const Reservation& one : agent.reservations) {
    if (!is_visible(one.holders)) continue;
    for (Holders outer = one.holders; !outer.empty(); outer.pop_back()) shown.push_back(outer);
  }
  std::erase_if(agent.reservations, [&](const Reservation& one) {
    return std::ranges::count(shown, one.holders) == 0;
  });
  std::erase_if(agent.volumes, [&](const Volume& one) { return !is_visible(one.holders); });
  return agent;
}

std::string audit_text_of(const OperationRecord& operation) {
  using Kind = OperationRecord::Kind;
  const auto verb = [&] {
    switch (operation.kind) {
      case Kind::reserve: return "reserve ";
      case Kind::unreserve: return "unreserve ";
      case Kind::create_volume: return "create ";
      case Kind::destroy_volume: return "remove ";
      case Kind::grow_volume: return "grow ";
      case Kind::shrink_volume: return "shrink ";
    }
    return "change ";
  };
  const Holders& holders = operation.reservation.holders;
  const std::string subject = is_of_volume(operation.kind)
                                  ? "volume " + operation.volume.id.value()
                                  : operation.reservation.resources.to_string() + " for role " +
                                        (holders.empty() ? "" : holders.back().role);
  return verb() + subject + " on agent " + operation.agent.value();
}

}  // namespace cluster::registry
