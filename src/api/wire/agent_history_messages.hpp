// Queries for the usage history and the logs that an agent keeps, on its admin lane
// (admin_body.hpp). Responses omit what the caller may not see.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "api/wire/file_messages.hpp"
#include "cluster/client/usage_history.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// Only for 1.1.0: its clients ask only agents that report this feature. Delete it.
inline constexpr const char* feature_history = "history";

inline constexpr std::chrono::milliseconds usage_fine_step = std::chrono::seconds(10);
inline constexpr std::chrono::milliseconds usage_fine_age = std::chrono::minutes(122);
inline constexpr std::chrono::milliseconds usage_coarse_step = std::chrono::minutes(5);
inline constexpr std::chrono::milliseconds usage_coarse_age = std::chrono::hours(7 * 24 + 1);
inline constexpr std::size_t log_cursors_max = 256;
inline constexpr std::uint32_t log_tail_max = 100'000;

struct JobSelector {
  std::string job{};      // It includes versions and runs: "web" selects "web.3".
  std::string project{};  // It applies if `job` is empty. Empty: all projects.
  CLUSTER_FIELDS(job, project)
  friend bool operator==(const JobSelector&, const JobSelector&) = default;
};

// The response is UsageHistoryRows, with a row for each step.
struct GetUsageHistory {
  JobSelector jobs{};
  WallTime since{};
  WallTime until{};
  Duration step{};  // 0: one row for each version of a service instead, over the time that it ran.
  CLUSTER_FIELDS(jobs, since, until, step)
  friend bool operator==(const GetUsageHistory&, const GetUsageHistory&) = default;
};
struct UsageHistoryRow {
  std::string job{};    // Only without a step.
  Duration observed{};  // The averages are over this time.
  UsagePoint point{};
  CLUSTER_FIELDS(job, observed, point)
  friend bool operator==(const UsageHistoryRow&, const UsageHistoryRow&) = default;
};
struct UsageHistoryRows {
  std::vector<UsageHistoryRow> rows{};
  CLUSTER_FIELDS(rows)
  friend bool operator==(const UsageHistoryRows&, const UsageHistoryRows&) = default;
};

// Lists the tasks of jobs whose output the agent has. The response is LoggedTasks.
struct ListLoggedTasks {
  JobSelector jobs{};
  WallTime since{};        // The agent may omit tasks that ended earlier.
  bool with_gaps = false;  // Adds a row for each job of which logs were removed.
  CLUSTER_FIELDS(jobs, since, with_gaps)
  friend bool operator==(const ListLoggedTasks&, const ListLoggedTasks&) = default;
};
struct LoggedTask {
  FrameworkId framework{};
  TaskId task{};
  std::string role{};  // The agent has stored it with the task. Empty: the masters look it up.
  // Above 0, the row is a gap: the logs of so many tasks of the job in `task` were removed.
  std::uint64_t removed_tasks = 0;
  WallTime removed_until{};  // The latest of them ended then.
  CLUSTER_FIELDS(framework, task, role, removed_tasks, removed_until)
  friend bool operator==(const LoggedTask&, const LoggedTask&) = default;
};
struct LoggedTasks {
  std::vector<LoggedTask> rows{};
  CLUSTER_FIELDS(rows)
  friend bool operator==(const LoggedTasks&, const LoggedTasks&) = default;
};

// A position in one output of a task.
struct LogCursor {
  LoggedTask source{};
  bool standard_error = false;
  std::uint64_t offset = 0;
  bool seeks_tail = false;  // The agent only finds the offset at which `tail` begins.
  CLUSTER_FIELDS(source, standard_error, offset, seeks_tail)
  friend bool operator==(const LogCursor&, const LogCursor&) = default;
};
// The response is LogMatchRows, within about two seconds. The agent keeps no state of a search.
struct SearchLogs {
  std::vector<LogCursor> cursors{};
  std::string pattern{};
  bool ignore_case = false;
  WallTime since{};
  WallTime until{};
  std::uint32_t tail = 0;    // It counts the lines of all cursors together.
  bool whole_lines = false;  // Withholds the unfinished last line of a running task.
  std::string container{};
  std::uint32_t cursor_size_max = 64 << 10;  // Both limits may be exceeded by one line.
  std::uint32_t size_max = 1 << 20;
  CLUSTER_FIELDS(cursors, pattern, ignore_case, since, until, tail, whole_lines, container,
                 cursor_size_max, size_max)
  friend bool operator==(const SearchLogs&, const SearchLogs&) = default;
};
struct LogMatches {
  Bytes lines{};                 // Each ends with a newline.
  std::vector<LogTime> times{};  // Their offsets refer to `lines`.
  std::uint64_t offset = 0;      // The search continues here.
  WallTime next_at{};            // No later line is older than this.
  std::uint64_t size = 0;        // The size of the whole output.
  bool at_end = false;
  bool is_open = false;     // The task may write more.
  bool is_refused = false;  // The caller lacks the permission.
  std::string problem{};    // Says why lines are missing.
  bool is_missing = false;  // The agent has no log of this task.
  CLUSTER_FIELDS(lines, times, offset, next_at, size, at_end, is_open, is_refused, problem,
                 is_missing)
  friend bool operator==(const LogMatches&, const LogMatches&) = default;
};
struct LogMatchRows {
  std::vector<LogMatches> rows{};  // For the first cursors, as many as time and size allow.
  CLUSTER_FIELDS(rows)
  friend bool operator==(const LogMatchRows&, const LogMatchRows&) = default;
};

inline RequestDescriptor descriptor_of(const GetUsageHistory&) {
  static constexpr MethodRoute routes[] = {{.http = "GET usage-history",
                                            .call = "usage_history",
                                            .summary = "Show what tasks have used over time",
                                            .options = "job agent since until step",
                                            .takes_project = true}};
  return {.effect = only_reads(), .permission = for_some(Right::view), .routes = {"Tasks", routes}};
}

inline RequestDescriptor descriptor_of(const ListLoggedTasks&) {
  return {.effect = only_reads(), .permission = for_some(Right::output), .part_of = "search_logs"};
}

inline RequestDescriptor descriptor_of(const SearchLogs&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET log-search",
       .call = "search_logs",
       .summary = "Search the output of a service, job or project",
       .note = "It includes ended tasks, merges the lines by time, and names agents that do not "
               "respond.",
       .options = "name pattern ignore_case since until tail follow standard_output standard_error "
                  "container",
       .takes_project = true}};
  return {
      .effect = only_reads(), .permission = for_some(Right::output), .routes = {"Tasks", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using AgentHistoryRequests =
    NamedTypes<Named<"getUsageHistory", GetUsageHistory>, Named<"listLoggedTasks", ListLoggedTasks>,
               Named<"searchLogs", SearchLogs>>;
using AgentHistoryAnswers =
    NamedTypes<Named<"usageHistory", UsageHistoryRows>, Named<"loggedTasks", LoggedTasks>,
               Named<"logMatches", LogMatchRows>>;
template <In<AgentHistoryRequests, AgentHistoryAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
