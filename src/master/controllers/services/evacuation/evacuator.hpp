// The part of `ServiceCore` that empties evacuated agents: it keeps their lists of volume sets up
// to date (survey.hpp), and lets each set take its next step (set_move.hpp). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "api/admin/moves/move_machine.hpp"
#include "api/model/volume_set.hpp"
#include "api/wire/monitor_messages.hpp"
#include "cluster/logger.hpp"
#include "master/control/key_queue.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::services {

struct EvacuationFacts;
struct EvacuationRound;
struct ServiceEffects;
struct ServiceTuning;
struct VolumeRequest;
struct VolumeUsers;

// Says how far the present step of a set is. Another leader repeats the step.
struct LiveSet {
  admin::MoveMachine machine{};
  Time search_at{};  // No target is looked for before.
  std::map<AgentId, Time> avoided_until{};
  Duration pause{};
};

class Evacuator {
 public:
  // The first three must outlive this object.
  Evacuator(const ClusterState&, master::KeyQueue&, const ServiceTuning&, Time now, Logger);

  void on(Time now, const ClusterEvent&);
  void on_volumes(Time now, const AgentId&);  // The agent has changed, or has sent a report.
  void on_result(Time now, const AgentId&, const Result<void>&);
  void on_answer(Time now, const VolumeRequest&, const Result<wire::VolumeProgress>&);

  // Its keys, proposals and requests name the agent's document instead of a service.
  void reconcile(const AgentId&, const EvacuationFacts&, ServiceEffects&);

 private:
  struct Source {
    std::optional<EvacuationRecord> proposed{};
    std::map<std::string, LiveSet> sets{};  // By the names of their parts.
  };

  void wake(const AgentId&, Time due);
  void examine(EvacuationRound&, Source&) const;

  const ClusterState& state_;
  master::KeyQueue& keys_;
  const ServiceTuning& tuning_;
  const Logger logger_;
  std::map<AgentId, Source> sources_;
  std::shared_ptr<const VolumeUsers> users_;  // All agents share it until the state changes.
  Position users_at_;
};

}  // namespace cluster::services
