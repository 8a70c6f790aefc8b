// Adds the feature "migration" to a node.
#include "node/composition.hpp"

namespace cluster {

NodeFeature NodeFeature::migration() {
  return NodeFeature([](NodeComposition& parts) {
    parts.add({teams(), images(), pools()});
    operators::add_migration(parts.master);
  });
}

}  // namespace cluster
