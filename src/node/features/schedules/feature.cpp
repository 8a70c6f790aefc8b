// Adds the feature "schedules" to a node.
#include "node/composition.hpp"

namespace cluster {

NodeFeature NodeFeature::schedules() {
  return NodeFeature([](NodeComposition& parts) { operators::add_schedules(parts.master); });
}

}  // namespace cluster
