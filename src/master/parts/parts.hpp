// The data that the parts of a leading master share. Each part owns its data; the others change it
// only through its functions.
#pragma once

#include <cstdint>

#include "cluster/allocator.hpp"
#include "cluster/logger.hpp"
#include "master/effects.hpp"
#include "master/options.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::master {

struct Counters {
  std::uint64_t offers_made = 0;
  std::uint64_t offers_rescinded = 0;
  std::uint64_t offers_declined = 0;
  std::uint64_t launches_accepted = 0;
  std::uint64_t launches_refused = 0;
  std::uint64_t tasks_ended = 0;
  std::uint64_t agents_lost = 0;
  std::uint64_t tasks_resumed = 0;
  std::uint64_t agent_registrations = 0;
  std::uint64_t subscriptions = 0;
  std::uint64_t updates_sent = 0;
  std::uint64_t protocol_errors = 0;
  std::uint64_t limits_hit = 0;
  std::uint64_t permission_refused = 0;
};

class Sessions;
class Agents;
class Frameworks;
class Offers;
class Tasks;
class Reserves;
class Operations;
class Activity;
class Refusals;
class Absences;
class DiskQuotas;

struct Parts {
  const ClusterState& state;  // Changes only between inputs.
  const MasterOptions& options;
  const Logger& logger;
  std::uint64_t term;
  Counters& counters;
  Allocator& allocator;

  Sessions& sessions;
  Agents& agents;
  Frameworks& frameworks;
  Offers& offers;
  Tasks& tasks;
  Reserves& reserves;
  Operations& operations;
  Activity& activity;
  Refusals& refusals;
  const Absences& absences;
  DiskQuotas& disk_quotas;

  // The id by which agents know the cluster.
  ClusterUid cluster() const { return state.cluster() ? state.cluster() : options.cluster; }
};

}  // namespace cluster::master
