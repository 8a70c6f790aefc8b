// The inputs from which the moves of volume sets are decided.
#pragma once

#include <map>
#include <string>

#include "master/controllers/services/core.hpp"

namespace cluster::services {

// Valid for one call of `ServiceCore::reconcile`.
struct EvacuationFacts {
  const ClusterState& state;
  const jobs::Homes& homes;
  const jobs::Ledger& bookings;
  const ServiceTuning& tuning;
  master::Timestamp at;
  const StatusOf& status_of;
  const IsConnected& is_connected;
  const AgentNews& news;

  // Returns null unless the agent has reported such a volume.
  const VolumeCopy* copy_on(const AgentId& agent, const std::string& volume) const {
    return news.volumes == nullptr ? nullptr : news.volumes->find(agent, volume);
  }
  // Returns the reported copies that are not stale.
  std::map<AgentId, const VolumeCopy*> live_copies(const std::string& volume) const {
    if (news.volumes == nullptr) return {};
    auto copies = news.volumes->copies_of(volume);
    std::erase_if(copies, [](const auto& one) { return one.second->identity.superseded_by != 0; });
    return copies;
  }
  // True if the agent is connected, and is recent enough to report its volumes.
  bool has_reported(const AgentId& agent) const {
    return is_connected(agent) && (news.volumes == nullptr || news.volumes->of(agent) != nullptr);
  }
};

// Includes changes that are proposed but not applied, so that no two sets count on the same room.
using PlannedSets = std::map<AgentId, EvacuationRecord>;

}  // namespace cluster::services
