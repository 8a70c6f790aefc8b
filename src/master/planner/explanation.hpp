// Answers `wire::GetExplanation`: why a task, a job or a service does not run or does not progress,
// and what would help. Pure: it reads immutable views, so it can run on any thread.
#pragma once

#include <string>
#include <vector>

#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/result.hpp"
#include "master/live_view.hpp"
#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::planner {

struct Facts {
  const ClusterView& state;
  const master::LiveView& live;
  const std::vector<wire::TaskRow>& waiting;  // Tasks of jobs that are not launched.
  const registry::CallerRights& rights;       // Only what the caller may view is explained.
};

// Fails with `not_found` if nothing has this name.
Result<wire::Explanation> explain(const Facts&, const std::string& name);

}  // namespace cluster::planner
