#include "master/state/history_shares.hpp"

#include <algorithm>
#include <string_view>

#include "base/check.hpp"
#include "base/task/framework_names.hpp"
#include "cluster/project_names.hpp"

namespace cluster {
namespace {

std::string_view project_of_past_task(const TaskRecord& task) {
  return task.job ? project_of_name(task.job->job.value())
                  : project_of_framework(task.key.framework.value());
}

}  // namespace

void HistoryShares::choose_leaving(TaskHistory& history, std::size_t first) {
  const std::size_t kept = history.size() - first - 1;
  const std::size_t share = kept / 10;
  const std::size_t batch = kept / 20;  // Many move at once, because that may read all rows.
  if (batch == 0) return;
  for (std::size_t i = rows_.empty() ? first : history.size() - 1; i < history.size(); ++i) {
    const std::string project(project_of_past_task(history[i]));
    if (rows_[project]++ == share) large_.insert(project);
  }

  auto leaving = rows_.find(project_of_past_task(history[first]));
  CLUSTER_CHECK(leaving != rows_.end(), "each row of the history is counted");
  const auto largest = std::ranges::max_element(
      large_, {}, [this](const std::string& project) { return rows_.at(project); });
  // With this margin, a whole batch leaves before the next one is moved.
  if (largest != large_.end() && rows_.at(*largest) >= leaving->second + 2 * batch) {
    history.move_forward(first, batch, [&](const TaskRecord& task) {
      return project_of_past_task(task) == *largest;
    });
    leaving = rows_.find(*largest);
  }
  if (--leaving->second == share) large_.erase(leaving->first);
  if (leaving->second == 0) rows_.erase(leaving);
}

}  // namespace cluster
