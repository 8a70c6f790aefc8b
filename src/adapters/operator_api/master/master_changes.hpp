// Translates the calls of Mesos' operator API that change the cluster into requests of operators'
// tools (src/master/operator). Pure.
#pragma once

#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "master/state/cluster_state.hpp"
#include "schema/mesos/master.pb.h"

namespace cluster::gateway {

struct Changes {
  std::vector<wire::AdminBody> requests{};  // To be made one after another.
  // To be made afterwards. They may fail, because the cluster may have done the same by then.
  std::vector<wire::AdminBody> consequences{};
  int status = 200;       // The response has this status.
  int refused_as = 400;   // The status if the masters refuse a request.
  std::string problem{};  // Why there are no requests, if the status is an error.
};

Changes changes_of(const mesos::master::Call&, const ClusterState&);

}  // namespace cluster::gateway
