// Living tasks: the data that the state does not have, from the proposal of a launch to the
// committed end.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "master/live_view.hpp"
#include "master/parts/parts.hpp"

namespace cluster::master {

class Tasks {
 public:
  explicit Tasks(const Parts& parts) : parts_(parts) {}

  // Proposes the launch of a task. The framework must already hold its resources on this account.
  void launch(Timestamp, TaskRecord, const Account&, Effects&);
  void kill(const TaskKey&, Effects&);  // Proposes to kill the task, which must be alive.
  void send_kill(const TaskKey&, Effects&);
  // Asks the agent to end the task and to report that it had to make room for others. Nothing is
  // stored until it has ended.
  void evict(const TaskKey&, const std::string& why, Effects&);

  // Handles an agent's report about a task, as an update or during registration.
  void on_update(Timestamp, const AgentId&, const FrameworkId&, const TaskStatus&, Effects&);
  // Replaces the task's latest report with a changed copy, unless a newer one has arrived.
  void amend_status(Timestamp, const TaskKey&, TaskStatus);

  // Processes the tasks that an agent reports when it registers, and sends it those that it lacks.
  void reconcile(Timestamp, const AgentId&, std::vector<wire::AgentTask> reported, Effects&);

  // These functions handle the events of applied commands.
  void on_launched(Timestamp, const ClusterEvent&, Effects&);
  void on_ended(Timestamp, const ClusterEvent&, Effects&);

  bool is_alive(const TaskKey&) const;
  // True if a launch or an end of the task is in progress, or if an agent has reported it.
  bool is_known(const TaskKey& key) const { return tasks_.contains(key); }
  bool is_ending(const TaskKey&) const;
  // Returns the agent on which the task lives; empty if it does not live.
  AgentId agent_of(const TaskKey&) const;
  TaskStatus status_of(const TaskRecord&) const;  // Includes its agent's latest report.
  // Returns the resources that tasks hold on the agent, including launches in progress.
  std::vector<HeldResources> held_on(const AgentId&) const;
  // Returns what uncommitted launches use of the agent's reservations and volumes.
  std::vector<TaskDetails> launching_on(const AgentId&) const;
  std::map<TaskKey, std::uint32_t> launching_addresses(const AgentId&) const;
  std::size_t launches_count() const;
  LivingTasks::View view() { return tasks_.view(); }

 private:
  LivingTask* find_alive(const TaskKey&);  // Returns null if the task is not alive.
  void on_launch_refused(Timestamp, const TaskKey&, const std::string& why, Effects&);
  // Called when the launch is committed or refused.
  void forget_launch(const TaskKey&, const AgentId&);
  // Takes a status that is not terminal.
  void on_progress(Timestamp, LivingTask&, TaskStatus, Effects&);
  TaskStatus normalized(const LivingTask&, TaskStatus) const;
  void add_step(LivingTask&, const TaskStatus&) const;

  const Parts& parts_;
  LivingTasks tasks_;
  struct Launch {
    Account account;      // On which it holds resources.
    TaskDetails details;  // Only what it uses of reservations, volumes and addresses.
  };
  // The uncommitted ones in `tasks_`.
  std::unordered_map<AgentId, std::map<TaskKey, Launch>> launches_;
};

}  // namespace cluster::master
