// Adds the feature "network" to a node.
#include "agentlib/network/module.hpp"
#include "node/composition.hpp"
#include "node/features/network/network_parts.hpp"

namespace cluster {

NodeFeature NodeFeature::network() {
  return NodeFeature([](NodeComposition& parts) {
    parts.add({services()});
    parts.master.add(FeatureId::network);
    agentlib::add_network(parts.agent);
    parts.make_network = node::make_network_parts;
  });
}

}  // namespace cluster
