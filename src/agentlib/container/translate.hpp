// Turns a task's settings into the plan of its container, as decision.hpp has decided. Blocks for
// file operations, so call it on a background thread.
#pragma once

#include <string>
#include <vector>

#include "agentlib/agent_modules.hpp"
#include "agentlib/cdi/cdi_container.hpp"
#include "agentlib/container/network.hpp"
#include "agentlib/container/plan.hpp"
#include "agentlib/container/rootless_ids.hpp"
#include "agentlib/limits/cgroup.hpp"
#include "agentlib/process/run_files.hpp"
#include "api/images/image.hpp"
#include "cluster/confinement.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

struct ContainerRequest {
  const TaskSpec& spec;
  const Image* image = nullptr;  // nullptr: the task uses the machine's root file system.
  std::string sandbox{};         // On this machine; exists.
  std::string run{};             // The task's run directory. Its writable layer is made there.
  std::vector<MountPlan> volumes{};
  // False: the image's only layer is a copy that belongs to this task.
  bool has_overlay = true;
  bool owns_sandbox = true;  // False: the sandbox keeps its owner, who is another container's user.
  std::string service_names{};  // The file with the names of services; empty: none.
  NetworkContext network{};
  std::string root_volume{};  // Replaces `run` as the place of the writable layer.
  KeptIds kept{};             // For a rootless agent. The image's layers must fit them.
  ConfinementOptions confinement{};
  GpuEditsFinder gpu_edits{};
  AgentModules modules{};
};

// Adds a container to an order that `make_order` has composed. It also changes the order's command
// and environment to those of the image, and gives the sandbox to the task's user. A task whose
// settings need no container stays a plain process. On failure the error says which setting this
// machine cannot carry out.
Result<void> add_container(LaunchOrder& order, const ContainerRequest& request);

// Returns true if the task runs in a container with these settings, and not as a plain process.
bool needs_container(const TaskSettings& settings);

// Returns the limits that the task's cgroups enforce.
TaskLimits limits_of(const TaskSpec& spec);

}  // namespace cluster::agentlib
