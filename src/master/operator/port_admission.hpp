// Keeps published ports and those of `expose.tcp` from taking the clients of a machine's own
// programs. Pure.
//
// An agent only notices a program that is listening, and a published port would keep one that is
// down from starting again.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "master/operator/request.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

struct OwnListeners {
  std::vector<Endpoint> masters{};
  std::vector<std::uint16_t> ingress_ports{};
};

// Fails with `invalid_argument` for a reserved port, and with `permission` for a privileged one
// that the identified caller may not publish.
Result<void> check_published_ports(const Request&, const ClusterState&,
                                   const std::function<OwnListeners()>& listeners,
                                   const RequestTable& = complete_requests());

}  // namespace cluster::operators
