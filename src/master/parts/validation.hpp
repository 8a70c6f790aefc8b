// Checks the requests of agents and frameworks. Each problem is a sentence for people.
#pragma once

#include <string>

#include "api/wire/agent_messages.hpp"
#include "api/wire/scheduler_messages.hpp"
#include "cluster/resources.hpp"
#include "cluster/task.hpp"
#include "master/options.hpp"

namespace cluster::master {

// Returns an empty string if the request is valid.
std::string problem_of(const wire::RegisterAgentRequest&);
std::string problem_of(const wire::Subscribe&);
// Checks a task against the remaining resources of the offers.
std::string problem_of_launch(const TaskSpec&, const FrameworkId&, const Resources& pool);

}  // namespace cluster::master
