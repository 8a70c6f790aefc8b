// Finds out when and where the tasks of a stage can start that wait for room, so that small tasks
// fill the time until then and no more. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "master/jobs/holds.hpp"
#include "master/jobs/stage_agents.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// Returns where so many tasks have room at the earliest when running tasks have ended; none if they
// never have, or have it now. Services and the tasks of frameworks count as tasks that run for
// ever. `agents` are those that suit the stage, and `free_on` returns what is free there now.
std::optional<AwaitedRoom> find_room(const ClusterState&, const StageKey&, std::uint32_t tasks,
                                     StageAgents& agents,
                                     const std::function<Resources(const AgentId&)>& free_on,
                                     WallTime now);

}  // namespace cluster::jobs
