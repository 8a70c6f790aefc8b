#include "sim/tasks/homes.hpp"

namespace cluster::sim {

SimMaster* home_of(TaskCluster& cluster, const SimAgent& agent) {
  if (!agent.is_up || !agent.driver->core().is_registered()) return nullptr;
  for (SimMaster& master : cluster.masters()) {
    if (master.peer.endpoint == agent.driver->home()) return &master;
  }
  return nullptr;
}

std::string_view path_of(HomeFault fault) {
  switch (fault) {
    case HomeFault::crash: return "a home crashed";
    case HomeFault::pause: return "a home was paused";
    case HomeFault::cut: return "a home was cut off";
    case HomeFault::cut_from_masters: return "a home reached only its agents";
    case HomeFault::cut_from_leader: return "a home was cut off from the leader";
    case HomeFault::agents_stall: return "the connections to a home stalled";
    case HomeFault::uplink_break: return "an uplink broke";
    case HomeFault::uplink_stall: return "an uplink stalled";
  }
  return {};
}

void inject(HomeFault fault, World& world, Network& network, TaskCluster& cluster, SimMaster& home,
            Duration time) {
  const ProcessId own = home.process.id;
  const ProcessId leader = cluster.leader()->process.id;
  const Time until = world.now() + time;
  const auto cut_from = [&](ProcessId other) {
    if (other == own) return;
    network.cut(own, other);
    network.cut(other, own);
    world.at(until, [&network, own, other] {
      network.mend(own, other);
      network.mend(other, own);
    });
  };
  switch (fault) {
    case HomeFault::crash: return cluster.crash(home);
    case HomeFault::pause: return home.host->pause(until, false);
    case HomeFault::cut:
      for (const SimAgent& agent : cluster.agents()) cut_from(agent.process.id);
      [[fallthrough]];
    case HomeFault::cut_from_masters:
      for (const SimMaster& master : cluster.masters()) cut_from(master.process.id);
      return;
    case HomeFault::cut_from_leader: return cut_from(leader);
    case HomeFault::agents_stall:
      for (const SimAgent& agent : cluster.agents())
        network.stall_sessions(own, agent.process.id, until);
      return;
    case HomeFault::uplink_break: return network.break_sessions(own, leader);
    case HomeFault::uplink_stall: return network.stall_sessions(own, leader, until);
  }
}

}  // namespace cluster::sim
