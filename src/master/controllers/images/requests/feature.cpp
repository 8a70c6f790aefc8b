// Adds the feature "images" to a master.
#include "master/controllers/images/image_resolver.hpp"
#include "master/operator/features/composition.hpp"
#include "master/operator/requests/feature_requests.hpp"

namespace cluster::operators {

void add_images(Composition& parts) {
  const auto resolver = [](master::ControllerContext& context) {
    return std::make_unique<services::ImageResolver>(context);
  };
  parts.add(FeatureId::images, {{"images", resolver}});
  parts.requests.add(RequestsOfImages());
}

}  // namespace cluster::operators
