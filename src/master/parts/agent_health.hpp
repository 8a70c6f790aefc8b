// Decides whether an agent should currently get tasks, from its own reports and from the results of
// launches on it.
//
// When a launch fails, the agent gets no offers for a second, and for twice as long after each
// further failure, up to five minutes. The limit is ten seconds if the task itself may be at fault,
// because such a task could otherwise block one agent after another for everybody. There is no
// pause if a server did not answer that has the task's files, or while only the tasks of one owner
// fail: jobs have their own backoff, and prefer other agents. The first task that starts ends the
// pause. None of this is stored: a new leader gets the agent's reports again and learns the rest
// from new launches.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/agent_problem.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::master {

class AgentHealth {
 public:
  // Replaces the problems that the agent reports. If the agent says that it can launch tasks again,
  // a pause ends too, and the failures so far count as one: their cause is gone.
  void report(std::vector<wire::AgentProblem> problems, Time now);

  // Records that the agent `dropped` a task. Launches that were already in progress when the pause
  // began do not extend it. A failure without an `owner` always counts against the agent.
  void launch_failed(const TaskStatus&, const std::string& owner, Time now);
  void task_started() {
    failures_ = 0;
    suspect_.clear();
  }
  // Ends a pause because the agent has registered again and may be repaired; the next launch will
  // show.
  void end_pause(Time now) { paused_until_ = now; }

  // True if no resources of the agent may be offered.
  bool is_blocked(Time now) const;
  // Returns the agent's report of a disk that hangs or has failed, or null.
  const wire::AgentProblem* disk_fault() const;
  // Says why other agents are preferable although this one may be offered; empty if they are not.
  std::string caution(bool hides_tasks = false) const;
  // Returns all problems, for people.
  std::vector<wire::AgentProblem> problems(Time now) const;

 private:
  bool is_paused(Time now) const { return failures_ > 0 && now < paused_until_; }
  bool says_blocked() const;

  std::vector<wire::AgentProblem> reported_;
  // Number of failures since the last task that started; those during a pause count once.
  std::uint32_t failures_ = 0;
  std::string why_;      // Reason of the last failure.
  std::string suspect_;  // Only this owner's launches have failed since the last pause or start.
  Time paused_until_{};
};

}  // namespace cluster::master
