#include "client/history/removed_logs.hpp"

#include <algorithm>

#include "api/model/job_task_ids.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {

void RemovedLogs::on_gap(const AgentId& agent, const wire::LoggedTask& row) {
  gap_of(agent, row, row.removed_until).counted += row.removed_tasks;
}

void RemovedLogs::on_missing(const AgentId& agent, const wire::LoggedTask& task,
                             WallTime ended_at) {
  gap_of(agent, task, ended_at == WallTime() ? WallTime::max() : ended_at)
      .missing.insert(task.task);
}

RemovedLogs::Gap& RemovedLogs::gap_of(const AgentId& agent, const wire::LoggedTask& task,
                                      WallTime until) {
  const std::string owner = task.framework == jobs_framework()
                                ? job_of_task_id(task.task.value()).value()
                                : task.framework.value();
  Gap& gap = gaps_[{owner, agent}];
  gap.until = std::max(gap.until, until);
  return gap;
}

std::optional<std::string> RemovedLogs::take_warning(WallTime since) {
  constexpr std::size_t names_max = 3;
  std::uint64_t tasks = 0;
  WallTime until;
  std::set<std::string> jobs;
  std::string names;
  for (const auto& [key, gap] : std::exchange(gaps_, {})) {
    if (gap.until < since) continue;
    tasks += std::max<std::uint64_t>(gap.counted, gap.missing.size());
    until = std::max(until, gap.until);
    if (jobs.insert(key.first).second && jobs.size() <= names_max)
      names += (names.empty() ? "" : ", ") + key.first;
  }
  if (tasks == 0) return std::nullopt;
  if (jobs.size() > names_max) names += " and " + std::to_string(jobs.size() - names_max) + " more";
  return "the logs of " + std::to_string(tasks) + (tasks == 1 ? " task of " : " tasks of ") +
         names + " were removed" +
         (until == WallTime::max() ? "" : ", with output up to " + utc_text(until)) +
         "; agents keep logs within --logs-max and --log-age, while their disks have room";
}

}  // namespace cluster::calls
