// Issues and renews the tokens of tasks that have an identity. Nothing is stored: each registration
// of an agent brings new tokens.
#pragma once

#include "master/parts/parts.hpp"

namespace cluster::master {

// Sends a token to the task's agent. Does nothing for a task without an identity.
Result<void> send_task_token(Timestamp, const Parts&, const TaskRecord&, Effects&);

// Replaces the tokens of this agent's session after a third of their lifetime, or if there is a
// newer key.
void renew_task_tokens(Timestamp, const Parts&, SessionId, Effects&);

}  // namespace cluster::master
