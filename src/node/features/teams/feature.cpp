// Adds the feature "teams" to a node.
#include "node/composition.hpp"

namespace cluster {

NodeFeature NodeFeature::teams() {
  return NodeFeature([](NodeComposition& parts) {
    parts.add({schedules(), volumes(), ca(), network()});
    operators::add_teams(parts.master);
  });
}

}  // namespace cluster
