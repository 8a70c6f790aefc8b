// Runs a container's hooks as the OCI runtime specification describes: each reads the container's
// state on its standard input, and finds its root in `config.json` of the bundle that this names.
//
// A hook gets only its own variables, and never runs in a directory that an image could have
// filled, except for `start_container`, which has no more privileges than the task.
#pragma once

#include <sys/types.h>

#include <string>

#include "agentlib/container/plan.hpp"
#include "agentlib/process/run_files.hpp"

// While a container is created, its mount namespace has a private tmpfs here. Unlike the run
// directory, every user can reach it.
inline constexpr const char* hook_bundle = "/dev/shm";
inline constexpr const char* hook_root = "/dev/shm/rootfs";

// Paths and numbers are those that the hook sees.
struct HookState {
  std::string id;
  pid_t pid = 0;
  std::string bundle;
  std::string root{};  // Empty: `config.json` is not written.
};

// Runs the hooks of a stage in the caller's namespaces. Returns the first action that failed and
// sets errno, or returns "". Only `poststart` and `poststop` continue after a failure.
std::string run_hooks(const cluster::agentlib::LaunchOrder&, cluster::agentlib::HookStage,
                      const HookState&);
