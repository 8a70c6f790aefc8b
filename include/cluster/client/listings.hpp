// Shows the records of `Client` as the command line does: as tables, and as the JSON of `--json`.
// Scripts parse this JSON, so a field keeps its name and type. `now` is used for ages.
#pragma once

#include <string>
#include <vector>

#include "cluster/client.hpp"
#include "cluster/listing.hpp"

namespace cluster {

// Jobs, schedules and services.

// Tasks and volumes.

// Agents, roles and permissions.

}  // namespace cluster
