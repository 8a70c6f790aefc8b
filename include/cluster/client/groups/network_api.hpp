// The calls of `Client::network_api()`. Programs include cluster/client.hpp.
#pragma once

#include <utility>
#include <vector>

#include "cluster/client/groups.hpp"
#include "cluster/client/routes.hpp"
#include "cluster/op.hpp"

namespace cluster {

// The routes of ingresses.
class Client::NetworkApi {
 public:
  explicit NetworkApi(Client client) : client_(std::move(client)) {}

  // Lists the hosts, paths and TCP ports at which ingresses publish services.
  Op<std::vector<IngressRouteInfo>> list_routes(IngressRoutesOptions options = {}) const;

 private:
  Client client_;
};

inline Client::NetworkApi Client::network_api() const { return NetworkApi(*this); }

}  // namespace cluster
