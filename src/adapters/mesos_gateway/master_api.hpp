// A master serves this to Mesos' clients: the scheduler API (src/adapters/scheduler_api), the
// operator API and the older endpoints (src/adapters/operator_api). It also registers the master in
// ZooKeeper, where these clients may look for it.
#pragma once

#include <memory>

#include "node/gateway/http_api.hpp"

namespace cluster::gateway {

// Serves every path, because a master of Mesos also answers those that it does not know. So it must
// be the last API of its gateway.
std::unique_ptr<HttpApi> make_mesos_master_api();

}  // namespace cluster::gateway
