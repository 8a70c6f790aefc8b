// Connects a task's own network without root. The program slirp4netns turns the task's packets into
// connections of the agent's user, and ports of the machine into connections to the task.
#pragma once

#include <sys/types.h>

#include <string>

#include "agentlib/container/plan.hpp"

class UserNetwork {
 public:
  UserNetwork() = default;
  UserNetwork(const UserNetwork&) = delete;
  ~UserNetwork() { disconnect(); }

  // Connects the network namespace of `process`. Returns what went wrong, or nothing.
  std::string connect(const cluster::agentlib::NetworkPlugin&, pid_t process,
                      const std::string& run_directory);
  void disconnect();

  // The task's address, in the words of a CNI plugin.
  static constexpr const char* result = R"({"ips": [{"address": "10.0.2.100/24"}]})";

 private:
  std::string start(const std::string& program, pid_t process, const std::string& run_directory);

  int life_ = -1;  // The program ends when this is closed.
};
