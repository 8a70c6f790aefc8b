// Finds out when and where the tasks of a stage can start that wait for room, so that small tasks
// fill the time until then and no more. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/rules/job_names.hpp"
#include "master/jobs/fit/stage_agents.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// Where and when the tasks of a stage can start that wait for room.
struct AwaitedRoom {
  StageKey stage{};
  std::set<AgentId> agents{};
  std::optional<WallTime> start{};  // None: some tasks there have no known end.
  std::string last_task{};          // Its end makes the room complete.
  AgentId last_agent{};

  friend bool operator==(const AwaitedRoom&, const AwaitedRoom&) = default;
};

struct RoomSearch {
  std::uint32_t tasks = 1;  // A gang needs room for all, and other stages take what there is.
  std::vector<const AgentRecord*> among{};  // Earlier ones win a tie.
  std::function<Resources(const AgentId&)> free_on{};
  // Selects the running tasks whose ends count. Without it: all tasks of jobs.
  std::function<bool(const TaskRecord&)> is_awaited{};
  bool accepts_present = false;  // If the room is there already, the result has no agents.
  WallTime now{};
};

// Returns where the tasks have room at the earliest when running tasks have ended; none if they
// never have, or have it now. Services run for ever. `agents` are those that suit the stage, and
// count the places as its tasks afterwards.
std::optional<AwaitedRoom> find_room(const ClusterState&, const StageKey&, StageAgents& agents,
                                     const RoomSearch&);

}  // namespace cluster::jobs
