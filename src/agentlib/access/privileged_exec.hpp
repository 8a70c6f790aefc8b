// A command in a task gets all capabilities if its user has this prefix: "privileged::root", or
// only the prefix for the task's own user. Agents of release 1.0 find no such user, and refuse.
#pragma once

#include <string_view>

namespace cluster::agentlib {

inline constexpr std::string_view privileged_user_prefix = "privileged::";

}  // namespace cluster::agentlib
