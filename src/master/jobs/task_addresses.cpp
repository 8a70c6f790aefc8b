#include "master/jobs/task_addresses.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "master/state/task_network.hpp"

namespace cluster::jobs {

std::optional<SubnetAddress> TaskAddresses::find_free(const ClusterState& state,
                                                      const AgentRecord& agent) const {
  if (agent.network.subnet == 0) return std::nullopt;
  SubnetAddress next = subnet_of(agent.network);
  std::vector<std::uint32_t> used;
  // A new leader continues after the youngest task.
  std::pair<WallTime, std::uint32_t> youngest{WallTime::min(), next.address};
  for (const TaskRecord* task : registry::addressed_tasks(state, agent.id)) {
    used.push_back(task->details->address);
    youngest = std::max(youngest, {task->launched_at, used.back()});
  }
  std::ranges::sort(used);
  const auto latest = latest_.find(next.first());
  const std::uint32_t start = latest == latest_.end() ? youngest.second : latest->second;
  for (std::uint32_t step = 1; step <= next.size(); ++step) {
    next.address = next.first() + (start + step) % next.size();
    if (next.is_for_task(next.address) && !reserved_.contains(next.address) &&
        !std::ranges::binary_search(used, next.address)) {
      return next;
    }
  }
  return std::nullopt;
}

void TaskAddresses::reserve(const SubnetAddress& one, std::function<bool()> is_launching) {
  const bool is_new = reserved_.emplace(one.address, std::move(is_launching)).second;
  CLUSTER_CHECK(is_new, "only a free address is reserved", one.text());
  latest_[one.first()] = one.address;
}

void TaskAddresses::review() {
  std::erase_if(reserved_, [](const auto& one) { return !one.second(); });
}

}  // namespace cluster::jobs
