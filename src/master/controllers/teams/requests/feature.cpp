// Adds the feature "teams" to a master.
#include "master/operator/features/composition.hpp"
#include "master/operator/requests/feature_requests.hpp"

namespace cluster::operators {

void add_teams(Composition& parts) {
  parts.add(FeatureId::teams);
  parts.requests.add(RequestsOfTeams());
}

}  // namespace cluster::operators
