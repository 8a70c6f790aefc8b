// Connects a task's own network with the plugins of its plan, and disconnects it after the task's
// end.
#pragma once

#include <sys/types.h>

#include <string>

#include "agentlib/container/plan.hpp"
#include "base/files/owned_file.hpp"
#include "network/task_resolver.hpp"
#include "network/user_network.hpp"

class NetworkLink {
 public:
  explicit NetworkLink(const cluster::agentlib::ContainerPlan& plan) : plan_(plan) {}
  NetworkLink(const NetworkLink&) = delete;
  ~NetworkLink();

  // Connects the network namespace of `process`, and writes the plugins' answer to the run
  // directory. On failure `why` says what a plugin said.
  bool connect(pid_t process, const std::string& run_directory, std::string& why);
  std::string address() const;  // Returns the task's address; empty: it has none.
  // Call it after everything in the namespace has ended.
  void disconnect();

 private:
  std::string path() const;

  const cluster::agentlib::ContainerPlan& plan_;
  std::string result_;  // Holds the plugins' answer.
  int network_ = -1;    // Keeps the network namespace until the plugins have cleaned up.
  cluster::agentlib::OwnedFile filter_;  // See `block_ranges`.
  UserNetwork user_network_;
  TaskResolver resolver_;
};
