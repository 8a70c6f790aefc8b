// The calls that list services and their instances.
#pragma once

#include <string>

#include "api/wire/service_messages.hpp"
#include "client/call.hpp"

namespace cluster::calls {

// Fails with `not_found` if the caller sees no such service.
Op<wire::ServiceRow> get_service_row(Call, std::string name);

}  // namespace cluster::calls
