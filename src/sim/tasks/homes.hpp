// The masters to which simulated agents are connected, and what can happen to them.
#pragma once

#include <array>
#include <string_view>

#include "sim/tasks/cluster.hpp"

namespace cluster::sim {

// Returns the master through which the agent is registered; null if it is not registered.
SimMaster* home_of(TaskCluster&, const SimAgent&);

// None of these keeps an agent from reaching the other masters.
enum class HomeFault {
  crash,
  pause,
  cut,
  cut_from_masters,
  cut_from_leader,
  agents_stall,
  uplink_break,
  uplink_stall,
};
inline constexpr std::array home_faults{HomeFault::crash,
                                        HomeFault::pause,
                                        HomeFault::cut,
                                        HomeFault::cut_from_masters,
                                        HomeFault::cut_from_leader,
                                        HomeFault::agents_stall,
                                        HomeFault::uplink_break,
                                        HomeFault::uplink_stall};

std::string_view path_of(HomeFault);

// Causes the fault for this long. `home` must be up, and another master must lead. The caller
// restarts a home that has crashed.
void inject(HomeFault, World&, Network&, TaskCluster&, SimMaster& home, Duration time);

}  // namespace cluster::sim
