// Requests for which the leader searches and counts tasks, so that no response grows with the
// cluster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"

namespace cluster::wire {

// A page of tasks, jobs or services ends when its rows have about this many bytes.
inline constexpr std::size_t list_page_size = 4U << 20;

// The response is TaskPage. Each page covers a range of keys, so a task that starts or ends between
// two requests is listed once.
struct SearchTasks {
  JobId job{};  // These three are those of `GetTasks`.
  bool ended = true;
  std::uint32_t limit = 1000;
  std::string project{};           // Empty: all projects.
  bool running = true;             // False: only tasks that wait or have ended.
  std::optional<TaskKey> after{};  // It is `last` of the page before.
  CLUSTER_FIELDS(job | may_be_empty, ended, limit, project, running, after)
  friend bool operator==(const SearchTasks&, const SearchTasks&) = default;
};
// The response is TaskRows, with the one task that a user means (api/lists/task_names.hpp).
struct ResolveTask {
  std::string name{};
  bool may_have_ended = false;  // The name of a job may stand for a task that has ended.
  CLUSTER_FIELDS(name, may_have_ended)
  friend bool operator==(const ResolveTask&, const ResolveTask&) = default;
};
// The response is SummaryAnswer.
struct GetSummary {
  std::string project{};  // Only its tasks and jobs count. Empty: all projects.
  CLUSTER_FIELDS(project)
  friend bool operator==(const GetSummary&, const GetSummary&) = default;
};

struct TaskPage {
  std::vector<TaskRow> rows{};
  std::optional<TaskKey> last{};  // None: no page follows.
  // First page only: so many waiting tasks are on no page. It is not counted without `running`.
  std::uint64_t omitted = 0;
  CLUSTER_FIELDS(rows, last, omitted)
  friend bool operator==(const TaskPage&, const TaskPage&) = default;
};
// `ClusterStatus` describes the members.
struct SummaryAnswer {
  std::map<std::string, std::uint64_t> agents{};
  Resources total{};
  Resources used{};
  std::map<std::string, std::uint64_t> tasks{};
  std::map<std::string, std::uint64_t> jobs{};
  ResourceUtilization utilization{};
  std::vector<std::string> disk_problems{};  // Those of the first ten agents that have one.
  CLUSTER_FIELDS(agents, total, used, tasks, jobs, utilization, disk_problems)
  friend bool operator==(const SummaryAnswer&, const SummaryAnswer&) = default;
};

inline void add_to_summary(SummaryAnswer& summary, const AgentRow& row) {
  if (row.record.state == AgentRecord::State::gone) return;
  const bool is_lost = row.record.state == AgentRecord::State::unreachable;
  ++summary.agents[is_lost ? "unreachable" : row.connected ? "registered" : "disconnected"];
  if (is_lost) return;
  for (const AgentProblem& problem : row.problems) {
    if (is_disk_fault(problem) && summary.disk_problems.size() < 10)
      summary.disk_problems.push_back("agent " + row.record.id.value() + ": " + problem.message);
  }
  // Agents may give one name to resources of different kinds, which have no sum.
  const auto add = [](Resources& sum, const Resources& more) {
    for (const auto& [name, value] : more.values()) {
      Resources one;
      one.set(name, value);
      if (sum.compatible(one)) sum += one;
    }
  };
  add(summary.total, row.record.total);
  add(summary.used, row.used);
  add(summary.utilization.measured, row.utilization.measured);
  add(summary.utilization.reclaimable, row.utilization.reclaimable);
  add(summary.utilization.reclaimed, row.utilization.reclaimed);
}

inline RequestDescriptor descriptor_of(const SearchTasks&) {
  return {.effect = only_reads(),
          .permission = for_some(Right::view, "list tasks"),
          .part_of = "call_method"};
}

inline RequestDescriptor descriptor_of(const ResolveTask&) { return descriptor_of(SearchTasks()); }

inline RequestDescriptor descriptor_of(const GetSummary&) {
  return {.effect = only_reads(),
          .permission = for_some(Right::view, "list agents"),
          .part_of = "call_method"};
}

using SearchRequests =
    NamedTypes<Named<"searchTasks", SearchTasks>, Named<"resolveTask", ResolveTask>,
               Named<"getSummary", GetSummary>>;
using SearchAnswers = NamedTypes<Named<"taskPage", TaskPage>, Named<"summary", SummaryAnswer>>;
template <In<SearchRequests, SearchAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
