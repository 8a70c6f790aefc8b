// Adds the feature "images" to a node.
#include "agentlib/images/module.hpp"
#include "node/composition.hpp"

namespace cluster {

NodeFeature NodeFeature::images() {
  return NodeFeature([](NodeComposition& parts) {
    operators::add_images(parts.master);
    agentlib::add_images(parts.agent);
  });
}

}  // namespace cluster
