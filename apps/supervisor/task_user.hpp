// The privileges of a task in a container.
#pragma once

#include <sys/types.h>

#include <initializer_list>

#include "agentlib/container/plan.hpp"

// Functions that return a text say what failed, with errno set: "become its user". nullptr:
// nothing.

// Becomes the superuser of the new user namespace, whose ids do not include those that this process
// still has.
const char* become_namespace_root(const cluster::agentlib::ContainerPlan& plan);

// Raises hard limits of a process that are lower than those of the plan. Only the machine's
// superuser may do that, and a process in a user namespace no longer is one. `take_identity` sets
// the exact values at the end, because a low limit could prevent the process's own work.
bool raise_limits(const cluster::agentlib::ContainerPlan& plan, pid_t process);

// Gives those of the files that are pipes to the root of an image, so that `take_identity` can pass
// them on to its user. Call it outside the user namespace.
void give_pipes_to_container(const cluster::agentlib::ContainerPlan& plan,
                             std::initializer_list<int> files);

// Sets the limits, user, groups and capabilities of the plan, forbids new privileges, and loads the
// filter of system calls. The process must be in the task's namespaces. A change of the user resets
// PR_SET_PDEATHSIG.
const char* take_identity(const cluster::agentlib::ContainerPlan& plan);
