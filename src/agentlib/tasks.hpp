// Compares desired and observed tasks: what masters want to run and kill, what the launcher
// observed, and the statuses in between. Pure.
//
// Invariant: a task is written before it is launched, and a status before it is reported; both are
// removed only after the master has acknowledged the end.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "agentlib/executor/executors.hpp"
#include "agentlib/health/health_checks.hpp"
#include "agentlib/health/task_policy.hpp"
#include "agentlib/model.hpp"
#include "agentlib/task_timers.hpp"

namespace cluster::agentlib {

struct TaskCounters {
  std::uint64_t launched = 0;
  std::uint64_t ended = 0;
  std::uint64_t failed = 0;  // The part of `ended` that failed, had an error or was lost.
};

class Tasks {
 public:
  // Changed statuses are returned here; the caller reports them to the right receiver.
  using Told = std::vector<wire::AgentUpdate>;

  // `features` says what this machine supports; tasks that need more are refused. `directory` is
  // the agent's.
  Tasks(AgentId agent, std::vector<AgentFeature> features, std::vector<TaskRow> recovered,
        std::string directory = {});

  void on(const Timestamp&, const wire::RunTask&, Effects&, Told&);
  // Rejects a new task that the agent can't run or even write now. The status is kept in memory
  // until it is acknowledged.
  void drop(const Timestamp&, const wire::RunTask&, const AgentProblem& why, Told&);
  void on(const Timestamp&, const wire::KillAgentTask&, Effects&, Told&);
  // These are for the host's own tasks. An error says why the task will not run.
  Result<void> launch(const Timestamp&, const TaskSpec&, bool ends_with_agent, Effects&, Told&);
  void kill(const Timestamp&, const TaskId&, std::optional<Duration> grace, Effects&, Told&);
  void on(const wire::AgentUpdateAck&, Effects&);
  void on_images(const TaskKey&, const std::string& digests);  // The next status has them.
  void on_image_check(const TaskKey&, const HealthCheck&);     // It applies from the next start on.
  void on_oom_kills(const Timestamp&, const TaskKey&, std::uint32_t count, Effects&, Told&);
  void on_extra_ports(const TaskKey&, const std::string& ports);  // The next update carries them.
  void on_started(const Timestamp&, const TaskKey&, Effects&, Told&);
  void on_progress(const Timestamp&, const TaskKey&, const std::string& message, Effects&, Told&);
  void on_ended(const Timestamp&, const TaskKey&, const TaskEnd&, Effects&, Told&);
  // The result of a health check; an empty problem means success.
  void on_checked(const Timestamp&, const TaskKey&, std::uint64_t number,
                  const std::string& problem, Effects&, Told&);
  // A check waits for a free place, or begins after such a wait.
  void on_check_queued(const Timestamp&, const TaskKey&, std::uint64_t number, bool is_waiting);
  // Ends a task because others need what it uses. If that is urgent, it gets at most 5 s.
  void evict(const Timestamp&, const TaskKey&, std::string why, Effects&, Told&,
             bool is_urgent = true, const char* reason = reason_evicted);
  // Ends all tasks as `lost`, each with its own stop signal and grace period.
  void shut_down(const Timestamp&, Effects&, Told&);
  void on_time(const Timestamp&, Effects&, Told&);

  // Calls of executors, as in `ExecutorPort`. `greeting` has the agent's id and host name.
  Result<void> subscribe(const Timestamp&, ExecutorLinkId, const wire::SubscribeExecutor&,
                         wire::ExecutorSubscribed greeting, Effects&, Told&);
  void unsubscribe(const Timestamp&, ExecutorLinkId, Effects&, Told&);
  Result<void> update(const Timestamp&, const TaskKey& executor, const wire::ExecutorUpdate&,
                      Effects&, Told&);
  // Returns why this executor may not send anything now.
  Result<void> check_sender(const TaskKey& executor) const;
  void set_features(std::vector<AgentFeature> features) { features_ = std::move(features); }
  // Sets what ${agent.NAME} stands for in the environment of executors.
  void set_variable(const std::string& name, std::string value) {
    variables_[name] = std::move(value);
  }
  // Bytes from the framework for its executor.
  void give_data(const TaskKey& executor, Bytes data, Effects& effects) {
    executors_.give_data(executor, std::move(data), effects);
  }

  enum class Whose { masters, all };
  void kill_all(const Timestamp&, Whose, Effects&, Told&);
  // Call it after a restart: begins the unfinished kills again.
  void resume_kills(Time now, Effects&);

  Time deadline() const;  // When to call `on_time`.
  // Returns the latest status of each task that came from a master, for a registration. That may
  // arrive when the next process of this agent runs, so it lacks what that process would not know.
  std::vector<wire::AgentTask> known() const;
  // Returns the updates of the masters' tasks or, with `hosts`, of the host's own.
  std::vector<wire::AgentUpdate> unacknowledged(bool hosts) const;
  // Returns the host's own tasks that are not among `rows`.
  std::vector<TaskStatus> hosts_beyond(const std::vector<TaskRow>& rows) const;
  const TaskRow* find(const TaskKey&) const;
  // Returns the open tasks that no executor runs. The pointers are valid until something changes.
  std::vector<const TaskRow*> open_rows() const;
  // Returns the executor that runs the task; empty: the task has a process of its own, or is not
  // known.
  TaskId executor_of(const TaskKey&) const;
  std::size_t open() const;  // Tasks that have not ended.
  std::size_t size() const { return tasks_.size(); }
  // True if a master's task has not ended, or its end is not acknowledged.
  bool has_untold() const;
  const TaskCounters& counters() const { return counters_; }

 private:
  struct Task {
    TaskRow row;
    TaskPolicy policy{};
    std::uint64_t acknowledged = 0;  // The last sequence number that was acknowledged.
    Time destroy_at = time_never;
    Time restart_at = time_never;
    Time limit_at = time_never;            // When its maximum run time ends.
    std::optional<HealthChecks> checks{};  // While its process runs.
    TaskId executor{};  // Runs the task instead of a process of its own; empty: none.
    bool is_executor = false;
    bool is_stored = true;  // False after `drop`.
  };

  static Time due_of(const Task&);
  // Call it after setting one of the task's times.
  void expect(const Task& task) { timers_.expect(task.row.key, due_of(task)); }
  void add(const Timestamp&, const TaskKey&, const TaskSpec&, Bytes encoded, bool ends_with_agent,
           Effects&, Told&);
  void refuse(const Timestamp&, const wire::RunTask&, std::string why, Effects&, Told&);
  void kill(const Timestamp&, Task&, Effects&, Told&);
  // tasks_executors.cpp: tasks that an executor runs, and the executors.
  void recover_executor(Task&, const TaskSpec&);
  // `is_recovered`: an earlier agent may have given the executor the task.
  void hand_over(Time now, Task&, const TaskSpec&, bool is_recovered, Effects&);
  // Returns why a new task cannot run in its executor.
  std::optional<AgentProblem> problem_of_executor(const TaskKey&, const TaskSpec&) const;
  // Replaces ${agent.NAME} in the environment of an executor. Returns a problem, or nothing.
  std::string fill_variables(const TaskKey&, TaskSpec&) const;
  // Does nothing if the task is not an executor.
  void end_tasks_of(const Timestamp&, const Task& executor, bool restarts, Effects&, Told&);
  void abandon(const Timestamp&, const std::vector<AbandonedTask>&, Effects&, Told&);
  // Takes over a status that the executor reports.
  void take(const Timestamp&, const TaskKey& executor, const wire::ExecutorUpdate&, Effects&,
            Told&);
  void check_executors(const Timestamp&, Effects&, Told&);
  // These keep a task alive, or end it for another reason than a kill (tasks_upkeep.cpp).
  void watch(const Timestamp&, Task&);
  void unwatch(Task&, Effects&);
  void end_early(const Timestamp&, Task&, const char* reason, std::string message, Effects&, Told&);
  // `is_counted`: it is one of the restarts that the task's policy allows.
  void await_restart(const Timestamp&, Task&, const TaskEnd&, bool is_counted, Effects&, Told&);
  void restart(Task&, Effects&);
  void check(const Timestamp&, Task&, Effects&, Told&);
  // Reports the task's health if it has changed, and ends a task that is not healthy.
  void judge(const Timestamp&, Task&, Effects&, Told&);
  void finish(const Timestamp&, Task&, TaskState, Effects&, Told&);
  // The same, but keeps what the status says about the task's health.
  void end(const Timestamp&, Task&, TaskState, Effects&, Told&);
  // Moves the task to the next status and has it written.
  void advance(const Timestamp&, Task&, TaskState, Effects&, Told&);

  AgentId agent_;
  std::vector<AgentFeature> features_;
  std::string directory_;
  std::map<TaskKey, Task> tasks_;
  mutable TaskTimers timers_;  // Drops outdated times when it is asked.
  Executors executors_;
  std::map<std::string, std::string> variables_;
  TaskCounters counters_;
};

}  // namespace cluster::agentlib
