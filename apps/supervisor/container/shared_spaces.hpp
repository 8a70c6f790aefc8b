// The namespaces that all containers of a task share: its network, and mounts of memory for its
// volumes. They exist from before the first container until the last one has ended.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "agentlib/process/run_files.hpp"
#include "launch_report.hpp"
#include "network/network_link.hpp"
#include "task_namespaces.hpp"

class SharedSpaces {
 public:
  // Creates what the order asks for. On failure returns false, sets errno, and `problem` says what
  // was not possible.
  bool make(const cluster::agentlib::LaunchOrder& order, const std::string& run_directory,
            std::string& problem);
  // True if containers share nothing but the machine's own namespaces.
  bool is_empty() const { return flags_ == 0; }

  // Returns the task's address; empty: it has none of its own.
  std::string address() const { return network_ ? network_->address() : std::string(); }

  // Starts a process in the shared namespaces and in new ones of its own, as clone(2) does: it
  // returns 0 in the new process, whose parent is the caller.
  pid_t start(const cluster::agentlib::ContainerPlan& plan);

  // Call it after all containers have ended.
  void disconnect();

 private:
  [[noreturn]] static void prepare(const cluster::agentlib::LaunchOrder& order, unsigned long flags,
                                   int go, const LaunchReport& report);
  bool set_up(pid_t holder, unsigned long flags, int go, int report,
              const std::string& run_directory, std::string& problem);
  pid_t clone_inside(const cluster::agentlib::ContainerPlan& plan);

  unsigned long flags_ = 0;                                 // CLONE_NEW* of the shared namespaces.
  const cluster::agentlib::ContainerPlan* plan_ = nullptr;  // The plan of the task's own command.
  TaskNamespaces spaces_;
  std::optional<NetworkLink> network_;
};
