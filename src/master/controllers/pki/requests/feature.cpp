// Adds the feature "ca" to a master.
#include "master/controllers/pki/authority/leader.hpp"
#include "master/controllers/pki/requests/authority_checks.hpp"
#include "master/operator/features/composition.hpp"
#include "master/operator/requests/feature_requests.hpp"

namespace cluster::operators {

void add_ca(Composition& parts) {
  const auto leader = [](master::ControllerContext& context) {
    return context.surroundings.signer ? std::make_unique<pki::Leader>(context) : nullptr;
  };
  parts.add(FeatureId::ca, {{"ca", leader}});
  parts.requests.add(RequestsOfCa());
  parts.check_certificates = check_own_certificates;
}

}  // namespace cluster::operators
