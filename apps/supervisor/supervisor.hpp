// Supervises one task: starts its containers and its command in order, copies their output,
// restarts sidecars, and records how the task ended.
//
//   containers, one after another -> command -> sidecars are asked to end -> everything is dead
#pragma once

#include <signal.h>

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/guard/guard.hpp"
#include "agentlib/process/reserved_file.hpp"
#include "agentlib/process/run_files.hpp"
#include "container/shared_spaces.hpp"
#include "lease_watch.hpp"
#include "member.hpp"
#include "task_input.hpp"

class Supervisor {
 public:
  // Writes its answer to the pipe `answer` once the agent may signal this process.
  Supervisor(std::string run, cluster::agentlib::LaunchOrder order,
             const cluster::agentlib::SecretTexts& secrets, int answer);
  Supervisor(const Supervisor&) = delete;

  // Reserves the disk space for recording the task's end. Returns 0 or an errno.
  int reserve();
  // Runs the task to its end. Returns this process's exit code.
  int supervise();

 private:
  void answer();
  std::optional<cluster::agentlib::ExitRecord> end_before_start();
  bool add_members(const cluster::agentlib::SecretTexts& secrets);
  Member& command() { return members_.back(); }

  void start_next();
  void wait_for_input();
  void start_again(Member& member);
  void reap();
  void on_ended(Member& member, int status);
  void on_signal(int number);
  void on_stop();
  void on_input();
  void end(cluster::agentlib::ExitRecord how);
  bool is_busy() const;
  int next_signal();
  int pause_ms() const;
  void kill_strays();
  void record(const cluster::agentlib::ExitRecord& exit);

  const std::string run_;
  cluster::agentlib::LaunchOrder order_;
  int answer_;
  sigset_t signals_;
  int signal_file_ = -1;
  int life_ = -1;  // The agent's life mark; -1: the task outlives the agent.
  cluster::agentlib::ReservedFile exit_;
  cluster::agentlib::ReservedFile started_;
  SharedSpaces shared_;
  std::list<Member> members_;  // In the order of their start; the last is the task's command.
  std::list<Member>::iterator next_;
  TaskInput input_;
  cluster::agentlib::TaskGuard guard_{run_};
  LeaseWatch lease_{order_.lease, order_.cgroups};
  std::int64_t input_until_ = 0;  // When to give up waiting for a client; 0: nobody waits.
  std::optional<cluster::agentlib::ExitRecord> result_;  // Set once the task is to end.
  std::int64_t kill_at_ = 0;     // When to kill what has not ended after `result_` was set.
  bool is_stopping_ = false;     // The agent or the system has asked to stop the task.
  std::int64_t stop_at_ = 0;     // When a shutdown asks the task to end; 0: not planned.
  std::int64_t destroy_at_ = 0;  // The end of the grace period in a shutdown; 0: none is pending.
  bool is_shutting_down_ = false;
};

// Reads the values of a task's secrets from the agent's memory, and closes it. -1: there are none.
cluster::agentlib::SecretTexts take_secrets(int memory);

// Enters cgroups that only supervisors use, if this process may do that, and creates missing ones.
void enter_own_cgroups(const std::vector<std::string>& cgroups);
// Also removes them, and the groups around them, if no other process is there.
void leave_own_cgroups(const std::vector<std::string>& cgroups);

// Runs the task of the directory `run` in this process, which nobody waits for, and which is in
// `cgroups` already.
int run_detached(const std::string& run, const cluster::agentlib::SecretTexts& secrets,
                 int answer_pipe, const std::vector<std::string>& cgroups = {});
