// Applies one command to the cluster's state. Every command is handled: one that does not fit the
// state causes a single `refused` event and changes only the applied position. Any other command
// reports its changes as events; `BeginTerm` has none. A batch refuses each of its tasks on its
// own.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/job_graph.hpp"
#include "api/model/task_digests.hpp"
#include "base/check.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/digest.hpp"
#include "master/state/lifecycle.hpp"

namespace cluster {

// Lives for one command; call `on` once.
struct RegistryApply {
  using Kind = ClusterEvent::Kind;

  RegistryApply(ClusterState& state, Position at)
      : state_(state), tables_(state.tables_), at_(at) {}

  // Declares `on` for each command. It is defined in the apply*.cpp of the command's subject.
#define CLUSTER_ON(name, Type) on(const Type&)
  void CLUSTER_COMMANDS(CLUSTER_ON);
#undef CLUSTER_ON

  std::vector<ClusterEvent> take_events() { return std::exchange(events_, {}); }
  // Completes `EndTasks`. Returns false if no task had to move to the history.
  bool acknowledge_ended();

  // Inserts a task's row and updates the indexes, except the digest and the agent's list of tasks.
  // The row shares ids and resources with other rows, because there may be very many.
  static const TaskRecord& file(ClusterState&, TaskRecord&&, TasksOfAgent&, const Account&);
  // Returns on whose account a task of a stored job runs; that of its framework for others.
  static Account account_of(const ClusterState&, const TaskRecord&);
  // Add and remove the index entries that are derived from an agent's row.
  static void index(ClusterState&, const AgentRecord&);
  static void forget_index(ClusterState&, const AgentRecord&);
  // Returns the agent's open or unacknowledged tasks. It is a copy, because commands change the
  // list while it is used.
  static std::vector<TaskKey> keys_of(const ClusterState& state, const AgentId& agent) {
    const TasksOfAgent* its = state.tasks_of(agent);
    return its ? its->keys : std::vector<TaskKey>();
  }
  static ClusterState::JobCounts counts_of(const JobRecord&);
  // Adds the index entries that are derived from the row of a job that has not ended.
  static void index(ClusterState&, const JobRecord&);
  static void index_history(ClusterState&);  // Renews what is derived from the task history.
  // Returns an open task of the agent that uses the volume, or null.
  static const TaskRecord* user_of(const ClusterState&, const AgentRecord&, const VolumeId&);

 private:
  // Events.
  ClusterEvent& tell(Kind);
  void tell(Kind, const AgentId&);
  void tell(Kind, const FrameworkId&);
  void tell(Kind, const TaskRecord&, Account = {});
  void tell(Kind, const JobId&);
  void refuse(ClusterEvent named, std::string message);

  void count_framework();
  // Before format 8, entries must have the effect that they had in the version that wrote them.
  bool has_format_8() const { return state_.format_ >= 8; }
  bool has_format_9() const { return state_.format_ >= 9; }
  bool has_format_10() const { return state_.format_ >= 10; }

  // Agents (apply_agents.cpp).
  void change_agent(const AgentId&, auto change);
  void lose_tasks(const AgentId&, const std::string& reason, const std::string& message, WallTime);
  bool is_replaced_first(const TaskRecord&) const;
  bool is_drained(const TaskRecord&) const;
  void count_drained(const AgentId&, WallTime);  // Called when one of its tasks has ended.

  // Tasks.
  registry::TaskPhase phase(const TaskRecord&) const;
  registry::TaskPhase phase(const TaskKey&) const;
  std::string problem_of_launch(const TaskRecord&) const;
  void launch(const TaskRecord&);
  static void share_spec(ClusterState&, TaskRecord&);  // apply_task_batches.cpp
  void end(const TaskKey&, registry::TaskEvent, const TaskStatus&,
           const std::vector<TaskDetails::Step>& steps = {});
  void to_history(const TaskKey&);

  // Jobs (apply_jobs.cpp).
  std::string problem_of_ref(const JobRef&) const;
  void instance_launched(const JobRef&, const TaskRecord&);
  void instance_ended(const TaskRecord&, const Bytes& digests);
  void change_instance(JobRecord& job, std::size_t stage, std::size_t index, auto body) {
    registry::subtract(state_.digest_, registry::row_of(job, stage, index));
    job.tasks[stage].change(index, body);
    registry::add(state_.digest_, registry::row_of(job, stage, index));
  }
  void settle(const JobId&, WallTime);  // Ends the job if it has reached its end.
  void end_job(const JobId&, JobState, WallTime);
  // The job comes from `tables_.jobs.change`.
  void change_job(JobRecord& job, auto body) {
    change(job, [&](JobRecord& row) {
      body(row);
      row.revision = at_.value();
    });
  }
  void change_job(const JobId& id, auto body) { change_job(row_to_change(tables_.jobs, id), body); }
  // Adds a job that is valid and new. `is_wanted`: its tasks are launched at once.
  void add_job(JobSpec, WallTime, bool is_wanted);
  std::string problem_of_instances(const SetInstances&) const;

  // Stages of batches, and jobs that follow others (apply_batches.cpp).
  using Outcome = StageRecord::Outcome;
  using EndCause = StageRecord::Cause;
  struct StageEnd {
    std::uint32_t stage = 0;
    Outcome outcome = Outcome::open;
    EndCause cause = EndCause::none;
  };
  using EndedStages = std::vector<StageEnd>;
  bool skips_work() const;  // True since format 12.
  std::string problem_of_stage(const JobRecord&, std::size_t stage) const;
  void change_stage(const JobId& id, std::size_t stage, auto body) {
    StageRecord& record = tables_.jobs.change(id)->stages[stage];
    registry::subtract(state_.digest_, registry::row_of(id, stage, record));
    body(record);
    registry::add(state_.digest_, registry::row_of(id, stage, record));
  }
  void stage_progressed(const JobRef&, bool has_failed, bool is_cancelled, WallTime);
  void fail_stage(const JobId&, std::uint32_t stage, WallTime);
  void end_stages(const JobId&, EndedStages, WallTime);
  void stop_stages(const StopJob&);
  // Returns the ends of the open stages of the kinds up to `last`.
  EndedStages interrupted_stages(const JobRecord&, StageKind last, EndCause) const;
  StageEnd interrupted_stage(const JobRecord&, std::uint32_t stage, EndCause) const;
  bool has_stage_begun(const JobRecord&, std::uint32_t stage) const;
  // Returns nothing for a stage that may begin, now or later.
  std::optional<StageEnd> end_of_waiting(const JobRecord&, std::uint32_t stage) const;
  // Says which job makes this one impossible. Adds those that have not ended to `waits`. Jobs that
  // ended long ago may be forgotten.
  std::string problem_of_dependencies(const JobSpec&, std::vector<JobId>& waits,
                                      bool may_be_forgotten = false) const;
  void release_waiting(const JobId& ended);
  void stop_waiting(const JobId&);  // The job waits for no other any more, and is not held.
  void review_stages(const JobId&, const std::string& named, WallTime);

  // Retries (apply_retries.cpp).
  void retry(const RerunJob&);
  std::string problem_of_retry(const RerunJob&) const;
  std::string reset_stages(JobRecord&, const RerunJob&) const;  // Returns why it cannot.

  void skip_attempts_if_restored(ClusterUid log);  // apply_recovery.cpp
  void skip_attempts_of_version(const JobId&);

  // One input for all tasks of a batch (apply_outputs.cpp).
  // If the task has failed for lack of its inputs, lets their tasks run again and returns true.
  bool recompute_inputs(JobRecord&, const JobRef&, const TaskStatus&);
  // Changes `status` if the end must not count as it is. Returns the `StageOutput::digest`.
  std::uint64_t review_end(JobRecord&, const JobRef&, const TaskDigests&, bool is_active,
                           TaskStatus& status);
  std::string rerun_readers(JobRecord&, std::uint32_t stage);  // Returns why it cannot.
  void reset_reader(JobRecord&, std::uint32_t stage);
  // Returns false if the batch has pinned other digests.
  bool pin_images(JobRecord&, std::uint32_t stage, const std::map<std::string, std::string>&);
  void stop_outdated(JobRecord&, std::uint32_t stage, std::size_t index, std::string why);

  // Gangs (apply_gangs.cpp).
  // Records an end that aborts the run of a gang or follows such an end, and an unsuccessful end in
  // a gang that is complete. Returns false for others.
  bool gang_member_ended(JobRecord&, const TaskRecord&, const TaskStatus&);
  void revoke_gang_abort(JobRecord&, std::uint32_t stage);
  void end_gang_run(JobRecord&, std::uint32_t stage, WallTime);

  // Roles, reservations and volumes (apply_operations.cpp).
  void change_role(const std::string& name, auto change);
  std::string problem_of_use(const TaskRecord&, const AgentRecord&) const;
  Resources used_within(const AgentId&, const Holders&) const;
  Resources free_within(const AgentRecord&, const Holders&) const;
  std::string problem_of_operation(const OperationRecord&) const;
  std::string problem_of_change(const OperationRecord&, const AgentRecord&) const;
  void keep_or_forget(const OperationId&);
  void forget_operations_of(const FrameworkId&);
  void fail_operations_on(const AgentId&, WallTime);

  // Permissions (apply_access.cpp).
  // True if somebody other than the holder of this grant can change permissions.
  void upgrade_permissions();
  bool has_other_admin(const std::string& grant) const;

  // Removed teams (apply_teams.cpp).
  void end_team(const std::string& team);
  void forget_team(const std::string& team);

  // The event history (apply_events.cpp). These do nothing before format 10.
  void record_event(EventFacts, std::string_view detail = {});
  void record_end(const TaskRecord&, const TaskStatus&);
  void record_agent(const AgentId&, const char* kind, WallTime, std::string message = {});
  void record_job(const JobId&, const char* kind, WallTime);

  // Limits.
  void update_receipts(const Audited&);  // apply_receipts.cpp
  void add_audit(AuditRecord);
  void trim_refusals();
  void evict_audit(const std::vector<bool>& chosen);  // Takes a flag for each row.
  void evict_oldest_audit();
  void mark_audit_gap(std::uint64_t evicted);  // Notes this position in the oldest row.
  void trim_agents(std::set<std::pair<WallTime, AgentId>>&, std::size_t kept);
  void trim_removed_frameworks();
  bool forget_framework(const FrameworkId&);  // Returns false if it still has tasks.

  // The lifetime of ended jobs and tasks (apply_lifetimes.cpp).
  void update_failures(JobRecord&, const TaskRecord&, const TaskStatus&);  // The task has ended.
  void trim_history();  // Call it after each new row.
  void drop_kept_failure(const TaskId&);
  void trim_ended_jobs();
  void trim_large_jobs();
  void expire_jobs();
  void forget_job(const JobId&);

  template <class Rows>
  static typename Rows::mapped_type& row_to_change(Rows& rows, const typename Rows::Key& key) {
    auto* row = rows.change(key);
    CLUSTER_CHECK(row != nullptr, "a row that is changed is there");
    return *row;
  }
  // Changes an existing row and updates the digest.
  template <class Row, class Change>
  void change(Row& row, Change body) {
    registry::subtract(state_.digest_, registry::row_of(row));
    body(row);
    registry::add(state_.digest_, registry::row_of(row));
  }
  template <class Rows, class Change>
  void change(Rows& rows, const typename Rows::Key& key, Change body) {
    change(row_to_change(rows, key), body);
  }
  template <class Rows, class Row>
  Row& insert(Rows& rows, Row row) {
    registry::add(state_.digest_, registry::row_of(row));
    return rows.insert(std::move(row));
  }
  template <class Rows>
  auto erase(Rows& rows, const typename Rows::Key& key) {
    auto row = rows.erase(key);
    CLUSTER_CHECK(row.has_value(), "a row that is erased is there");
    registry::subtract(state_.digest_, registry::row_of(*row));
    return *std::move(row);
  }

  ClusterState& state_;
  ClusterState::Tables& tables_;
  Position at_;
  std::vector<ClusterEvent> events_;
  std::vector<TaskKey> to_acknowledge_;
  std::string_view actor_;      // This principal has requested the command.
  std::uint32_t recorded_ = 0;  // The command has added so many rows to the event history.
};

}  // namespace cluster
