// Keeps published ports from taking the clients of a machine's own programs. Pure.
//
// An agent only notices a program that is listening, and a published port would keep one that is
// down from starting again.
#pragma once

#include <functional>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "master/operator/request.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// Fails with `invalid_argument` for a reserved port, and with `permission` for a privileged one
// that the identified caller may not publish. `masters` returns where the masters listen.
Result<void> check_published_ports(const Request&, const ClusterState&,
                                   const std::function<std::vector<Endpoint>()>& masters);

}  // namespace cluster::operators
