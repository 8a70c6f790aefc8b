// The systemd scope that contains an agent's tasks: a delegated cgroup subtree apart from the
// agent's own unit, so that tasks and their limits survive the agent. See
// docs/adr/0022-a-scope-for-tasks.md.
//
// A scope exists while it has a process. The agent keeps one there, `cluster-supervisor hold`. This
// holder also reports when systemd stops the scope, and delays the rest of the shutdown until the
// agent releases it.
#pragma once

#include <memory>
#include <string>

#include "agentlib/limits/systemd.hpp"
#include "base/files/subprocess.hpp"
#include "cluster/result.hpp"
#include "runtime/private_descriptor.hpp"

namespace cluster::agentlib {

struct TaskScopeOptions {
  Systemd systemd;
  std::string cgroup_root;  // "cluster": the name of the slice.
  std::string agent;
  std::string supervisor;  // The program's path.
};

class TaskScope {
 public:
  enum class State { released, held, stopping };

  explicit TaskScope(TaskScopeOptions options);

  // Enters the scope that has the tasks of an earlier agent, or creates it. It waits for systemd,
  // and fails during a shutdown: with `closed` while the scope is being stopped.
  Result<void> hold();
  // Lets the scope end with its last task.
  void release();
  // Returns the state without waiting. While it is `stopping`, call this every few seconds: the
  // holder does not wait for an agent that hangs.
  State update();
  // Becomes readable when the state is no longer `held`.
  int notifications() const { return holder_ ? holder_->output() : -1; }

  std::string unit() const { return name_ + ".scope"; }
  std::string slice_directory() const { return options_.systemd.group + "/" + slice_; }
  std::string directory() const { return slice_directory() + "/" + unit(); }

 private:
  bool exists() const;
  Result<void> enter();
  Result<void> create();
  Result<void> start_holder(SubprocessOptions command);
  void order_shutdown() const;

  const TaskScopeOptions options_;
  const std::string name_;
  std::string slice_;
  State state_ = State::released;
  runtime::PrivateDescriptor socket_;  // The holder exits when this is closed.
  std::unique_ptr<Subprocess> holder_;
};

}  // namespace cluster::agentlib
