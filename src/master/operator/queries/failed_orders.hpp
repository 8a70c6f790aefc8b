// Finds the hosts for which ingresses fail to get a certificate, by the names of their secrets.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// See `wire::ExposedService::failed_orders`.
std::map<std::string, std::string> find_failed_orders(const ClusterState&,
                                                      const std::vector<std::string>& hosts);

}  // namespace cluster::operators
