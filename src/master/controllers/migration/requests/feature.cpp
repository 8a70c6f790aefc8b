// Adds the feature "migration" to a master.
#include "master/operator/features/composition.hpp"
#include "master/operator/requests/feature_requests.hpp"

namespace cluster::operators {

void add_migration(Composition& parts) {
  parts.add(FeatureId::migration);
  parts.requests.add(RequestsOfMigration());
}

}  // namespace cluster::operators
