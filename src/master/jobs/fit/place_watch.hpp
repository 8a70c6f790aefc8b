// Counts the places for tasks that not every agent with room can run: they need features, ports or
// attributes, or start together. It ignores other tasks and holds, so it never finds too few. Pure.
#pragma once

#include <cstdint>
#include <map>

#include "master/jobs/rooms.hpp"
#include "master/jobs/waiting_jobs.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

class PlaceWatch {
 public:
  PlaceWatch(const JobSpec&, const WaitingStage&);
  PlaceWatch(const PlaceWatch&) = delete;
  PlaceWatch& operator=(const PlaceWatch&) = delete;

  void update(const ClusterState&, const Rooms&, const AgentId&);
  bool is_satisfied() const { return sum_ >= wanted_; }

 private:
  const JobSpec job_;  // One stage, with only the rules about agents.
  const std::uint64_t wanted_;
  Filters filters_;
  std::map<AgentId, std::uint32_t> places_;
  std::uint64_t sum_ = 0;
};

}  // namespace cluster::jobs
