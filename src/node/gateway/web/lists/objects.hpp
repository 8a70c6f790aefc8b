// Answers about one object, in the JSON of api/lists. Pure.
#pragma once

#include <string>

#include "api/wire/admin_body.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/text/json_writer.hpp"
#include "cluster/usage.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::gateway {

std::string object_json(const wire::AgentRow&);
std::string object_json(const wire::FrameworkRow&);
std::string object_json(const wire::ServiceRow&);
std::string object_json(const wire::TaskAnswer&);

// Returns the JSON of the response to a query.
Result<std::string> answer_json(const wire::AdminBody&);

// One row of what `cluster top` measures: amounts since the task's start.
std::string usage_json(const TaskUsage&, const std::string& hostname);

}  // namespace cluster::gateway
