// Chooses the agents that a role gets for itself (api/model/booking.hpp). Pure.
#pragma once

#include <string>
#include <vector>

#include "api/model/booking.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

struct AgentChoice {
  std::vector<std::string> agents{};  // Sorted.
  std::string problem{};              // Why these are too few; empty: they are enough.
};

// Keeps the agents that the booking has and can still use, and adds those with the fewest tasks
// that would have to end for it, services first.
AgentChoice choose_agents(const ClusterState&, const BookingRecord&, WallTime now);

// True if the agent belongs to another of these bookings at the same time, which was made earlier.
// That happens when several choose at once, and the later one has to choose again.
bool belongs_to_earlier(const std::vector<BookingRecord>& all, const BookingRecord&,
                        const std::string& agent);

// Returns why this new booking is refused; empty if it is not. It must have its agents already.
std::string problem_of_shares(const ClusterState&, const BookingRecord&);

// The same for a caller who manages only the role `managed` and those within it. All bookings of a
// role at one time must be within its guarantee, or within its limit if it has no guarantee.
std::string problem_of_allowance(const ClusterState&, const BookingRecord&,
                                 const std::string& managed);

// True if the agent takes tasks at all.
bool is_usable(const AgentRecord*);

// The role on whose account a task runs. `stage` is that of its job, or null.
const std::string& role_of_task(const ClusterState&, const TaskRecord&, const StageSpec* stage);
// Returns the stage of the task's job, or null if it has none.
const StageSpec* stage_of_task(const ClusterState&, const TaskRecord&);

}  // namespace cluster::jobs
