// The call of `Client` that lists ingress routes.
#include <utility>
#include <vector>
#include "client/lookups/ingress_routes.hpp"
#include "client/start.hpp"
#include "cluster/project_names.hpp"

namespace cluster {

Op<std::vector<IngressRouteInfo>> Client::NetworkApi::list_routes(
    IngressRoutesOptions options) const {
  if (!options.service.empty()) options.service = qualified_name(client_.project_, options.service);
  return calls::start(client_, calls::list_ingress_routes, std::move(options.service));
}

}  // namespace cluster
