// Finds out who reaches a service, for `cluster why`.
#pragma once

#include <string>
#include <vector>

#include "client.hpp"
#include "wire/service_messages.hpp"

namespace cluster::app {

// Returns sentences about the ways to the service; none if nothing has this name that clients could
// reach, or if its agents do not answer.
std::vector<std::string> ask_reach(CliClient&, const std::string& service);

// Says whether the tasks of `from`, which is a service, a job or a task, reach the service by its
// name.
Result<wire::Explanation> explain_reach(CliClient&, const std::string& from,
                                        const std::string& service);

}  // namespace cluster::app
