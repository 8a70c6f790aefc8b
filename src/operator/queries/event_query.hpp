// Selects the events that a caller asks for and may see.
#pragma once

#include "operator/queries/queries.hpp"
#include "wire/event_messages.hpp"

namespace cluster::operators {

wire::AdminBody event_history(const View&, const wire::GetEventHistory&,
                              const registry::CallerRights&);

}  // namespace cluster::operators
