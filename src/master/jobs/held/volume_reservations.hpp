// Reserves resources for instances that return to their volumes, while they have no task there.
// Otherwise a waiting batch would take the place of a database that restarts. Pure.
//
// Reservations follow from the replicated state, so a new leader computes the same ones.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "cluster/allocator.hpp"
#include "master/jobs/held/ledger.hpp"
#include "master/jobs/homes.hpp"
#include "master/jobs/instances.hpp"

namespace cluster::jobs {

struct VolumeReservation {
  std::uint32_t instance = 0;
  AgentId agent{};
  Resources resources{};
  Account account{};
  bool is_waiting = false;  // The instance starts there as soon as it can.
  bool is_move_target = false;
};

// Returns the reservations of a service, which may have been removed.
std::vector<VolumeReservation> reservations_of(const ClusterState&, const Homes&,
                                               const std::string& service);

// Returns the room that the volume sets of an evacuated agent reserve on their targets.
std::vector<VolumeReservation> reservations_of_sets(const Homes&, const AgentId& source);

// Writes the reservations into the ledger. Its holders are services, and documents of evacuations.
class VolumeReservations {
 public:
  // All must outlive this object.
  VolumeReservations(const ClusterState&, const Homes&, const JobInstances&, Ledger&);

  void on(const ClusterEvent&);
  // True if `update` has to be called, even if no task waits.
  bool is_due() const { return !changed_.empty(); }

  // Call it before each round. A reservation takes what is free, and the rest when tasks end.
  // `agents`: their free resources have changed since the last call.
  void update(Allocator&, std::set<AgentId> agents);
  bool is_idle() const { return !ledger_.has(HoldKind::volume) && changed_.empty(); }

  // Frees what is held for the instance on the agent, and returns it.
  Resources release(Allocator&, const std::string& service, std::uint32_t instance, const AgentId&);
  // Undoes `release` if the instance was not launched.
  void restore(Allocator&, const std::string& service, std::uint32_t instance, const AgentId&,
               const Resources&);

  // Returns a clause for the reason of a task that lacks one of the reserved resources, or an empty
  // text. An empty id stands for any agent.
  std::string explain(const JobSpec& waiting, const Resources& need, const AgentId& = {}) const;

 private:
  Hold* find(const std::string& service, std::uint32_t instance, const AgentId&);
  bool is_launching(const std::string& service, std::uint32_t instance) const;
  void hold(Hold&, Allocator&);
  void recompute(const std::string& service, Allocator&, std::set<AgentId>& agents);

  const ClusterState& state_;
  const Homes& homes_;
  const JobInstances& instances_;
  Ledger& ledger_;
  std::set<std::string> services_;  // Those with volumes.
  std::set<std::string> changed_;
  std::set<AgentId> unsettled_;  // Their reservations depend on quotas or launches.
};

}  // namespace cluster::jobs
