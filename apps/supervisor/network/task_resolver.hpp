// Runs the DNS server of a task (agentlib/network/dns/resolver.hpp) at 127.0.0.11 of the task's
// network. It is a child of the supervisor, so it does not depend on the agent.
#pragma once

#include <string>

class TaskResolver {
 public:
  TaskResolver() = default;
  TaskResolver(const TaskResolver&) = delete;
  ~TaskResolver() { stop(); }

  // Starts it if the run directory has its configuration. `network` refers to the task's network
  // namespace. Returns what went wrong, or nothing.
  std::string start(int network, const std::string& run_directory, const std::string& address);
  void stop();

 private:
  int link_ = -1;  // The resolver ends when this is closed.
};

// Implements `cluster-supervisor resolve RUN_DIRECTORY ADDRESS`, which `TaskResolver` starts.
int resolve_for_task(const std::string& run_directory, const std::string& address);
