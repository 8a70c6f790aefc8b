// Sets the host name and the kernel parameters of a container's namespaces. The calling process is
// in them, and still sees the machine's writable /proc/sys.
#pragma once

#include <string>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "launch_report.hpp"

// Older kernels let only the machine's root set IPC parameters, and newer ones only the root of the
// user namespace. Call this before changing the user. Returns the sysctls that are still to be set.
std::vector<std::string> set_early_sysctls(const cluster::agentlib::ContainerPlan& plan);

// Call it as the root of the namespaces.
void apply_kernel_settings(const cluster::agentlib::ContainerPlan& plan,
                           const std::vector<std::string>& sysctls, const LaunchReport& report);

// Lets all groups of a new network namespace use ping, and tries the plan's sysctls for it. A
// container in a nested user namespace could not set those of its task's shared network.
void set_network_sysctls(const cluster::agentlib::ContainerPlan& plan);
