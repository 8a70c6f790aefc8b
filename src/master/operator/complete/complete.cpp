// The master with all features, for gateways, the simulator and tests.
#include "master/operator/features/composition.hpp"

namespace cluster::operators {

const Composition& complete_composition() {
  // It is never destroyed, because nodes may still run while the process exits.
  static const Composition* const complete = [] {
    auto parts = std::make_unique<Composition>();
    for (const auto add : {add_services, add_schedules, add_images, add_backups, add_volumes,
                           add_ca, add_pools, add_teams, add_migration})
      add(*parts);
    parts->add(FeatureId::network);
    return parts.release();
  }();
  return *complete;
}

const RequestTable& complete_requests() { return complete_composition().requests; }

}  // namespace cluster::operators
