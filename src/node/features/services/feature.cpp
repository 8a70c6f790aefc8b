// Adds the feature "services" to a node.
#include "node/composition.hpp"

namespace cluster {

NodeFeature NodeFeature::services() {
  return NodeFeature([](NodeComposition& parts) { operators::add_services(parts.master); });
}

}  // namespace cluster
