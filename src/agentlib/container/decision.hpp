// Decides how a program runs in its container: from the configuration of its image, the settings of
// its job, and the sandbox. docs/concepts/containers.md shows these rules beside Docker's.
//
// It only computes. The caller brings the accounts and the machine's files, and makes the plan.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/container/users.hpp"
#include "api/images/image.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

struct MachineFiles {
  std::string hostname{};
  std::string hosts{};        // The text of /etc/hosts.
  std::string resolv_conf{};  // The text of /etc/resolv.conf.
  // The same with the name servers behind one that listens on the loopback interface. Tasks with
  // their own network cannot reach that. Empty: there is none.
  std::string outer_resolv_conf{};
};

struct ProgramRequest {
  // Another container of a task is described like a task of its own.
  const TaskSpec& spec;
  const ImageConfig* image = nullptr;  // nullptr: the program uses the machine's files.
  bool is_root = false;                // The agent runs as root.
  std::string sandbox{};
  std::vector<std::string> arguments{};    // The job's command, if it has one.
  std::vector<std::string> environment{};  // Includes the job's own variables.
  Accounts accounts{};                     // The image's, or else the machine's.
  MachineFiles machine{};
};

struct ProgramDecision {
  // False: it runs as the agent's user.
  bool has_user = false;
  TaskUser user{};
  std::vector<std::uint32_t> added_groups{};  // The part of its groups that the job names.
  std::vector<std::string> arguments{};
  std::vector<std::string> environment{};
  std::string directory{};  // Empty: the sandbox.
  // The signal that asks its main process to end. 0: all of its processes get SIGTERM.
  int stop_signal = 0;
  // Directories that the image declares as volumes, and that no volume of the job replaces. They
  // can be written even if the root file system cannot.
  std::vector<std::string> volumes{};

  std::string hostname{};
  std::string hosts{};        // The text of its /etc/hosts. Empty: that of the machine.
  std::string resolv_conf{};  // The same for /etc/resolv.conf.
  // Its own name, which leads to an address that is known once its network exists. Empty: none.
  std::string name_of_address{};
  bool has_service_names = false;  // Its /etc/hosts also has the names of the cluster's services.
  std::string project{};
  std::string resolver{};  // The configuration of its own DNS resolver. Empty: it has none.
};

// Fails with `invalid_argument` if the job or the image is wrong.
Result<ProgramDecision> decide_program(const ProgramRequest& request);

// True if the task asks for a separation from the machine, and not only for another user or
// directory.
bool is_isolated(const TaskSettings& settings);

// False if the task has the host name of its machine.
bool has_own_hostname(const TaskSettings& settings);

// True if the task has a network of its own with a way out.
bool has_private_network(const NetworkSettings& network);

}  // namespace cluster::agentlib
