// Adds the feature "services" to a master.
#include "master/controllers/services/driver.hpp"
#include "master/controllers/services/requests/service_requests.hpp"
#include "master/controllers/services/scaling_driver.hpp"
#include "master/operator/features/composition.hpp"
#include "master/operator/requests/feature_requests.hpp"

namespace cluster::operators {

void add_services(Composition& parts) {
  parts.add(FeatureId::services, {{"services", with_tasks<services::ServiceManager>},
                                  {"scaling", with_tasks<services::ScalingManager>}});
  parts.requests.add(RequestsOfServices());
  parts.requests.deploy_service = deploy_service;
  parts.requests.change_service = change_service;
}

}  // namespace cluster::operators
