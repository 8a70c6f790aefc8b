// Converts what the ECS API of earlier releases has stored into the current form. The results are
// only read, and never stored. Pure.
#pragma once

#include <string>

#include "adapters/ecs/protocol.hpp"

namespace cluster::ecs {

// Converts a stored `Launch::task`.
Json current_task_record(Json task);
// Converts a registered task definition before it is launched.
Json current_definition(Json definition);
// Appends the events that a version's note stands for to those of the described `service`.
void add_noted_events(const Json& note, const std::string& name, Json& service);

}  // namespace cluster::ecs
