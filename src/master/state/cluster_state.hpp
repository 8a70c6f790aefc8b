// The cluster's state: agents with their reservations and volumes, frameworks, roles, tasks,
// operations, jobs, secrets, permissions, and the audit trail. It is a pure function of the log,
// and therefore the same on every master. It does not include offers, connections and the current
// activity of tasks.
//
// Threads: `apply` and all reads of a `ClusterState` must happen on the thread that owns it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/commands.hpp"
#include "api/model/format.hpp"
#include "api/model/records.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/state_machine.hpp"
#include "cluster/types.hpp"
#include "master/state/ended_jobs.hpp"
#include "master/state/history_shares.hpp"
#include "master/state/receipt_index.hpp"
#include "master/state/table_sums.hpp"
#include "master/state/tables.hpp"
#include "master/state/tasks_of_agents.hpp"

namespace cluster {

struct RegistryLimits {
  // Acknowledged tasks in the history; `HistoryShares` chooses which go, unless a job lists them.
  std::size_t ended_tasks_kept = 20'000;
  std::size_t ended_jobs_kept = 1'000;  // Since format 12 these are large ones: see `EndedJobs`.
  // Agents that hold tasks, reservations or volumes, or are out of service, do not count.
  std::size_t unreachable_agents_kept = 100;
  std::size_t gone_agents_kept = 1'000;
  std::size_t removed_frameworks_kept = 100;
  std::size_t roles_max = 10'000;       // Roles with their own weight or quota; more are refused.
  std::size_t audit_kept = 10'000;      // apply_audit.cpp chooses the rows to remove.
  std::size_t audit_text_max = 500;     // Maximum size in bytes of each text, `who` and `what`.
  std::size_t task_steps_max = 16;      // For one task; the earliest are removed first.
  std::size_t secrets_max = 10'000;     // More are refused.
  std::size_t grants_max = 10'000;      // More are refused.
  std::size_t documents_max = 100'000;  // More are refused.
  std::size_t tokens_max = 50'000;      // If there are more, those that expire first are removed.
  std::size_t events_kept = 10'000;     // event_rules.hpp chooses the rows to remove.
  std::size_t receipt_bytes_max = 128U << 20;  // receipt_index.hpp chooses the rows to remove.
  // Similar tasks of a job share the memory of their specs; see `TaskRecord::own_spec`. This
  // changes neither digests nor snapshots.
  bool shares_specs = false;
};

// Names for the forms of `ClusterTables`.
template <class Row>
using RowTable = Table<Row, KeyOfRecord>;
template <class Row>
using RowView = typename RowTable<Row>::View;

// The tables at one position of the log. Another thread may read them while the state changes.
struct ClusterView : ClusterTables<RowView, RowHistory> {
  Position applied;
  ClusterUid cluster;
  std::uint32_t format = registry::format_first;
};

class ClusterState {
 public:
  using Tables = ClusterTables<RowTable, RowHistory>;
  using Agents = RowTable<AgentRecord>;
  using Frameworks = RowTable<FrameworkRecord>;
  using Tasks = RowTable<TaskRecord>;
  using Jobs = RowTable<JobRecord>;
  using Roles = RowTable<RoleRecord>;
  using Operations = RowTable<OperationRecord>;
  using Secrets = RowTable<SecretRecord>;
  using Grants = RowTable<GrantRecord>;
  using Tokens = RowTable<TokenRecord>;
  using Events = RowTable<EventRecord>;
  using Documents = RowTable<DocumentRecord>;

  explicit ClusterState(RegistryLimits limits = {});

  // Applies one command. This is a pure function: the same commands at the same positions give the
  // same state everywhere.
  std::vector<ClusterEvent> apply(Position at, const ClusterCommand&);
  // Does the same, but passes the events to `observe`, which must not change the state. `EndTasks`
  // has two calls: while `find` still returns the ended tasks, and when they are in the history.
  void apply_observed(Position at, const ClusterCommand&,
                      const std::function<void(std::vector<ClusterEvent>)>& observe);

  Position applied() const { return applied_; }

  // Digest of the tables below. Equal states have equal digests, in whatever order they were built.
  std::array<std::uint64_t, 2> digest() const { return digest_; }

  const Tables& tables() const { return tables_; }
  const Agents& agents() const { return tables_.agents; }
  const Frameworks& frameworks() const { return tables_.frameworks; }
  const Tasks& tasks() const { return tables_.tasks; }
  const TaskHistory& history() const { return tables_.history; }
  const Jobs& jobs() const { return tables_.jobs; }
  const Roles& roles() const { return tables_.roles; }
  const Operations& operations() const { return tables_.operations; }
  const Secrets& secrets() const { return tables_.secrets; }
  const Grants& grants() const { return tables_.grants; }
  const Tokens& tokens() const { return tables_.tokens; }
  const Documents& documents() const { return tables_.documents; }
  const Events& events() const { return tables_.events; }
  const RowTable<ReceiptRecord>& receipts() const { return tables_.receipts; }
  const AuditTrail& audit() const { return tables_.audit; }

  const AgentRecord* find(const AgentId&) const;
  const FrameworkRecord* find(const FrameworkId&) const;
  const TaskRecord* find(const TaskKey&) const;  // Does not search the history.
  const JobRecord* find(const JobId&) const;

  // Returns null if the agent has no tasks.
  const TasksOfAgent* tasks_of(const AgentId& agent) const { return tasks_of_agents_.find(agent); }
  const HeldByOwner& held_by_owner() const { return tasks_of_agents_.by_owner(); }
  // Ended tasks that are not acknowledged.
  const std::set<TaskKey>& ended_tasks() const { return ended_tasks_; }
  std::size_t open_tasks() const { return tables_.tasks.size() - ended_tasks_.size(); }
  std::uint64_t launched_tasks(const JobId& job) const {
    const auto counts = job_counts_.find(job);
    return counts == job_counts_.end() ? 0 : counts->second.launched;
  }
  // These estimates of memory are grouped by role (api/model/job_memory.hpp).
  const RowSums& open_job_bytes() const { return open_job_bytes_; }
  const RowSums& large_ended_job_bytes() const { return ended_jobs_.large_bytes(); }
  // Unreachable agents, the longest silent first, and agents with a maintenance window.
  const std::set<std::pair<WallTime, AgentId>>& unreachable_agents() const {
    return unreachable_agents_;
  }
  const std::set<AgentId>& agents_in_maintenance() const { return agents_in_maintenance_; }

  ClusterUid cluster() const { return cluster_; }  // Set by the first term; 0 before.
  // The format that all masters can read (format.hpp); newer commands must not be proposed.
  std::uint32_t format() const { return format_; }
  // False once a leader has served anybody. Clusters of the first release have the first format
  // too.
  bool is_new() const {
    return format_ == registry::format_first && agents().empty() && frameworks().empty();
  }
  // Returns the command with which a leader raises this state to `format_oldest_served`.
  RaiseFormat raise_to_served() const {
    return {.format = registry::format_oldest_served, .by = is_new() ? by_new_cluster : "1.1.0"};
  }
  // True if an earlier release has run this cluster, and format 13 has not begun. That format then
  // keeps the permissions that the cluster had. A new cluster only passes through format 12.
  bool has_earlier_permissions() const {
    return format_ > registry::format_first && format_ < registry::format_of_safe_defaults &&
           format_by_ != by_new_cluster;
  }
  // Number of frameworks ever registered, used to create new ids.
  std::uint64_t frameworks_made() const { return frameworks_made_; }

  // Compares each index in use with a full scan, and describes a difference; empty: there is none.
  std::string problem_of_indexes() const;

  // Returns the tables for readers on other threads. The call is cheap, however large the state is.
  ClusterView view();

  // Returns a job that writes this state from another thread. The call is cheap, however large the
  // state is.
  SnapshotJob begin_snapshot();
  // Restores a snapshot that was written by this version or an older one. Fails with `corrupt` if
  // the bytes are invalid, or `unsupported` if a newer version wrote them.
  static Result<ClusterState> restore(SnapshotReader&, RegistryLimits limits = {});

 private:
  friend struct RegistryApply;     // src/master/state/apply.cpp
  friend struct RegistrySnapshot;  // src/master/state/state_snapshot.cpp

  RegistryLimits limits_;
  Position applied_;
  // A master that cannot read a format names its `by`. This one is stored, so it must not change.
  static constexpr const char* by_new_cluster = "1.1.0 (new cluster)";

  ClusterUid cluster_;
  std::uint32_t format_ = registry::format_first;
  std::string format_by_;  // The version that raised the format.
  std::array<std::uint64_t, 2> digest_{};
  Tables tables_;
  std::uint64_t frameworks_made_ = 0;

  // Data derived from the fields above, so that no command has to scan a table. Not included in the
  // digest.
  struct StageCounts {
    std::uint32_t launched = 0;
    std::uint32_t open = 0;  // Tasks that have neither succeeded nor failed for good.
    std::uint32_t failed = 0;
    std::vector<std::uint32_t> before{};  // The numbers of the stages that it comes after.
    std::uint32_t awaited = 0;            // How many of them have not ended.
    std::vector<std::uint32_t> followers{};
  };
  struct JobCounts {
    std::uint64_t launched = 0;  // Tasks of the job that are launched.
    std::uint64_t open = 0;      // Tasks of the job that have not succeeded.
    std::int64_t bytes = 0;      // Its part of `open_job_bytes_`.
    // The rest is for jobs with `JobRecord::stages`.
    std::vector<StageCounts> stages{};
    std::size_t open_stages = 0;
    std::size_t result_size = 0;  // All results together.
  };
  std::map<JobId, JobCounts> job_counts_;          // Jobs that have not ended.
  std::map<JobId, std::set<JobId>> awaited_jobs_;  // The jobs that wait for the end of each.
  RowSums open_job_bytes_;
  TasksOfAgents tasks_of_agents_;
  std::set<TaskKey> ended_tasks_;  // Subset of `tables_.tasks`.
  std::set<AgentId> agents_in_maintenance_;
  std::map<AgentId, std::size_t> draining_;  // Number of open tasks of each draining agent.
  // This set and the two below are ordered by time, oldest first.
  std::set<std::pair<WallTime, AgentId>> unreachable_agents_;
  std::set<std::pair<WallTime, AgentId>> gone_agents_;
  std::set<std::pair<WallTime, FrameworkId>> removed_frameworks_;
  EndedJobs ended_jobs_;
  std::set<TaskId> kept_failures_;  // The history has these before its latest `ended_tasks_kept`.
  HistoryShares history_shares_;
  ReceiptIndex receipt_index_;
  std::size_t audit_refusals_ = 0;

  // Recently requested resources, shared by later tasks that request the same.
  std::array<Shared<Resources>, 256> asked_;
  std::array<Bytes, 64> recent_specs_;  // Later tasks store only how they differ from one of these.
};

}  // namespace cluster
