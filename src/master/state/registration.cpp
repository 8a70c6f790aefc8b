#include "master/state/registration.hpp"

#include <algorithm>
#include <iterator>

#include "formats/state_rules.hpp"
#include "master/state/task_network.hpp"

namespace cluster::registry {

AgentRecord record_after_registration(const ClusterState& state, AgentRecord described) {
  const AgentRecord fresh{};
  const AgentRecord* found = state.find(described.id);
  const AgentRecord& known = found == nullptr ? fresh : *found;
  if (state.format() < format_of_attributes) described.attributes.clear();
  if (state.format() < format_of_agent_holders) described.holder = {};
  if (state.format() < format_of_fencing) described.fence_after = {};
  described.network = granted_network(state, described.id, described.network);
  described.state = AgentRecord::State::registered;
  described.service = known.service;
  described.drain_deadline = known.drain_deadline;
  described.drain_set_at = known.drain_set_at;
  described.maintenance = known.maintenance;
  described.labels = known.labels;
  described.volumes = known.volumes;
  const auto is_dynamic = [](const Reservation& one) {
    return one.holders.size() != 1 || !one.holders.front().is_static;
  };
  std::erase_if(described.reservations, is_dynamic);
  std::ranges::copy_if(known.reservations, std::back_inserter(described.reservations), is_dynamic);
  std::ranges::sort(described.reservations, {}, &Reservation::holders);
  return described;
}

}  // namespace cluster::registry
