// Gives tasks the values of the secrets that they use. The state has them encrypted; the leader
// decrypts them when it sends a task to its agent.
#pragma once

#include <string>
#include <string_view>

#include "cluster/task_settings.hpp"
#include "master/parts/parts.hpp"

namespace cluster::master {

// Says why the agent cannot get the secrets that a task with these settings uses; empty if it can.
std::string problem_of_secrets(const Parts&, const AgentId&, const TaskSettings&);

// Returns what work of this project and role gets of `rules::registry_secret`, joined with the
// project's own secret. It is empty if the agent needs to know nothing.
Bytes registry_credentials_for(const Parts&, const AgentId&, std::string_view project,
                               std::string_view role);

// Tells the agent to run a committed task. If a secret is missing by now, the task ends as
// `dropped`. With `is_known`, the agent has reported the task, and gets only the secrets again.
void send_task(Timestamp, const Parts&, const TaskRecord&, bool is_known, Effects&);

}  // namespace cluster::master
