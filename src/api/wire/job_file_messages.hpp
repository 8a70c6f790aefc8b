// Messages of the admin lane (admin_body.hpp) about the files that jobs leave on agents: their
// outputs, and the logs of their failures.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

inline constexpr std::size_t fetched_tasks_max = 256;

struct TaskWithFiles {
  std::string task{};
  std::string role{};       // See `TaskSpec::job_role`.
  bool has_failed = false;  // It has only logs.
  CLUSTER_FIELDS(task, role, has_failed)
  friend bool operator==(const TaskWithFiles&, const TaskWithFiles&) = default;
};

// Tells an agent to copy files from another one. The leader repeats it until the response,
// FetchedJobFiles, has `is_done`. Another request with the same source cancels the copy.
struct FetchJobFiles {
  std::string from{};
  std::string address{};
  std::vector<TaskWithFiles> tasks{};
  CLUSTER_FIELDS(from, address, tasks)
  friend bool operator==(const FetchJobFiles&, const FetchJobFiles&) = default;
};
struct FetchedJobFiles {
  bool is_done = false;
  std::uint32_t tasks = 0;  // All that the source has of the first so many tasks is on the disk.
  std::string problem{};    // Why the next task is not.
  CLUSTER_FIELDS(is_done, tasks, problem)
  friend bool operator==(const FetchedJobFiles&, const FetchedJobFiles&) = default;
};

// Asks the leader which files an agent holds. The response is JobFileHolders.
struct GetJobFiles {
  std::string agent{};  // Empty: all agents that are drained or belong to a pool.
  CLUSTER_FIELDS(agent)
  friend bool operator==(const GetJobFiles&, const GetJobFiles&) = default;
};
struct JobFileHolder {
  std::string agent{};
  std::string files{};      // "the outputs of job train-1f0c9a3b"
  std::string problem{};    // Why they cannot move at present.
  bool is_awaited = false;  // A drain is not complete before they have moved.
  CLUSTER_FIELDS(agent, files, problem, is_awaited)
  friend bool operator==(const JobFileHolder&, const JobFileHolder&) = default;
};
struct JobFileHolders {
  std::vector<JobFileHolder> rows{};  // Agents without such files are left out.
  CLUSTER_FIELDS(rows)
  friend bool operator==(const JobFileHolders&, const JobFileHolders&) = default;
};

inline RequestDescriptor descriptor_of(const FetchJobFiles&) {
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_cluster(Right::agents),
          .no_route = "only the leader sends it"};
}

inline RequestDescriptor descriptor_of(const GetJobFiles&) {
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "list the files of jobs"),
          .part_of = "drain_status"};
}

// These messages, and the union members of `AdminMessage` that encode them.
using JobFileRequests = NamedTypes<Named<"fetchJobFiles", FetchJobFiles>>;
using JobFileQueries = NamedTypes<Named<"getJobFiles", GetJobFiles>>;
using JobFileAnswers = NamedTypes<JsonAnswer<"fetchedJobFiles", FetchedJobFiles>,
                                  JsonAnswer<"jobFileHolders", JobFileHolders>>;
template <In<JobFileRequests, JobFileQueries, JobFileAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
