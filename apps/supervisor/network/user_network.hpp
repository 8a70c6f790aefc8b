// Connects a task's own network without root. The program slirp4netns turns the task's packets into
// connections of the agent's user, and ports of the machine into connections to the task. A
// task with an address is also connected to other tasks: see router_link.hpp.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>

#include "agentlib/container/plan.hpp"
#include "agentlib/network/router_handle.hpp"

class UserNetwork {
 public:
  UserNetwork() = default;
  UserNetwork(const UserNetwork&) = delete;
  ~UserNetwork() { disconnect(); }

  // `network` refers to the namespace of `process`. Sets `result` to the task's address in the form
  // of a CNI result. Returns what went wrong, or nothing.
  std::string connect(const cluster::agentlib::ContainerPlan&, pid_t process, int network,
                      const std::string& run_directory, std::string& result);
  void disconnect();

  static constexpr const char* gateway = "10.0.2.2";  // The address of slirp4netns itself.

 private:
  std::string start(const std::string& program, pid_t process, const std::string& run_directory);

  std::unique_ptr<cluster::agentlib::RouterHandle> router_;  // Null: the task has no address.
  int life_ = -1;  // The program ends when this is closed.
};
