// The node with all features.
#include <utility>

#include "cluster/node.hpp"

namespace cluster {

std::vector<NodeFeature> NodeFeature::all() {
  return {services(), schedules(), images(), backups(), volumes(),
          network(),  ca(),        pools(),  teams(),   migration()};
}

Result<Node> Node::open(Runtime& runtime, NodeOptions options) {
  return open_with(runtime, std::move(options), NodeFeature::all());
}

}  // namespace cluster
