// Divides long lists of instances and routes, because the leader makes them on its node thread.
#pragma once

#include <cstdint>

#include "client/call.hpp"

namespace cluster::calls {

// Returns a value for `GetInstances::parts`, from the number of tasks that the caller may see.
Op<std::uint32_t> count_instance_parts(Call, std::uint32_t tasks_per_part);

}  // namespace cluster::calls
