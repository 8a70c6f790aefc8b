// Adds the feature "pools" to a master.
#include "master/controllers/pools/pool_manager.hpp"
#include "master/operator/features/composition.hpp"
#include "master/operator/requests/feature_requests.hpp"

namespace cluster::operators {

void add_pools(Composition& parts) {
  parts.add(FeatureId::pools, {{"pools", with_tasks<pools::PoolManager>}});
  parts.requests.add(RequestsOfPools());
}

}  // namespace cluster::operators
