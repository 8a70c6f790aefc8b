// Keeps volumes off machines that their provider may reclaim (docs/operations/pools.md). Pure.
#pragma once

#include "api/model/records.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::jobs {

inline constexpr const char* spot_refusal =
    "it is a spot machine, which gets volumes only from jobs with a placement rule about pool_spot";

bool is_spot(const AgentRecord&);
// True if the tasks have a volume on their agent's disk, and no rule of their own about spot
// machines.
bool avoids_spot(const TaskSettings&);
bool is_about_spot(const PlacementRule&);
// Jobs that stand in for tasks with volumes need this rule, because they have no volumes
// themselves.
PlacementRule rule_against_spot();

}  // namespace cluster::jobs
