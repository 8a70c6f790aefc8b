// The routes of Swarm mode: services, tasks, nodes, secrets and configs.
#pragma once

#include "adapters/docker/common/request.hpp"

namespace cluster::docker {

Routes swarm_routes();                  // Includes the three below.
Result<Json> swarm_info(const Scope&);  // Returns the member Swarm of /info.

Routes service_routes();
Routes task_routes();
Routes secret_routes();

}  // namespace cluster::docker
