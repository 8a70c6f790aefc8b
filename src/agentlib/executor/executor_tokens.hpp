// The token with which an executor identifies itself at its agent's HTTP port. The agent adds it
// to the executor's environment, so it is stored with the task, and no master knows it. Pure.
#pragma once

#include <string>
#include <string_view>

#include "api/model/task_key.hpp"

namespace cluster::agentlib {

inline constexpr const char* executor_token_variable = "MESOS_EXECUTOR_AUTHENTICATION_TOKEN";

// `secret` must be random, and differ for each launch.
std::string make_executor_token(const TaskKey& executor, const std::string& secret);
// Returns the executor that a token names, without verifying it; an empty key for other texts.
TaskKey executor_in_token(std::string_view token);

}  // namespace cluster::agentlib
