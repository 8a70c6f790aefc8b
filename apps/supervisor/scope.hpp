// The part of the agent's helper processes in a systemd scope: src/agentlib/process/task_scope.hpp.
#pragma once

#include <string>

// Returns a descriptor that becomes readable when systemd stops the scope.
int watch_for_shutdown();

// Waits until the agent sends a request or exits. Returns false if `shutdown` is readable instead.
bool wait_for_agent(int shutdown);

// `cluster-supervisor hold CGROUP`: stays in this group of the scope until the agent releases it.
int hold_scope(const std::string& cgroup);
