// Selects the events that a caller asks for and may see.
#pragma once

#include "api/wire/event_messages.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

wire::AdminBody event_history(const View&, const wire::GetEventHistory&,
                              const registry::CallerRights&);

}  // namespace cluster::operators
