// Gives a task, and commands and health checks in it, the values of secrets, which are in no file.
#pragma once

#include <sys/types.h>

#include "agentlib/process/run_files.hpp"

// Returns false if a value is missing.
bool add_secrets(cluster::agentlib::LaunchOrder& order,
                 const cluster::agentlib::SecretTexts& secrets);

// Keeps the values in memory of this supervisor. The task's environment is no reliable source,
// because servers overwrite it with their process title, or change their user.
void keep_secrets_for_exec(const cluster::agentlib::SecretTexts& secrets);

// Adds the values that the supervisor has kept. `task` is the supervisor's child.
void add_kept_secrets(cluster::agentlib::LaunchOrder& order, pid_t task);
