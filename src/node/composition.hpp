// The features of a node (cluster/node_feature.hpp) add their parts to this composition.
#pragma once

#include <memory>
#include <vector>

#include "agentlib/agent_modules.hpp"
#include "cluster/node_feature.hpp"
#include "master/operator/features/composition.hpp"
#include "node/node_identity.hpp"
#include "node/node_network.hpp"

namespace cluster {

namespace node {
class MasterSurroundings;
struct MasterNodeOptions;
}  // namespace node

struct NodeComposition {
  explicit NodeComposition(const std::vector<NodeFeature>& features) { add(features); }
  void add(const std::vector<NodeFeature>&);  // Skips those that it has.
  // Fails with `unsupported` if an option or the directory needs a feature that is missing.
  Result<void> check(const NodeOptions&) const;

  operators::Composition master{};
  agentlib::AgentModules agent{};
  // These set the functions that the controllers of a feature call.
  std::vector<void (*)(master::Surroundings&, node::MasterSurroundings&,
                       const node::MasterNodeOptions&)>
      connectors{};

  // The rest is null without its feature. A master serves the lane while the result lives.
  std::shared_ptr<void> (*serve_enrollment)(runtime::ListenerId, master::ControllerParts,
                                            const master::ControllerHost&) = nullptr;
  // See `EnrolledNode::open`.
  Result<std::unique_ptr<node::NodeIdentity>> (*open_identity)(runtime::Host&,
                                                               NodeOptions&) = nullptr;
  // Completes and checks the options, which must outlive the result, and starts nothing.
  Result<std::unique_ptr<node::NodeNetwork>> (*make_network)(runtime::Host&,
                                                             NodeOptions&) = nullptr;

 private:
  std::vector<NodeFeature> added_;
};

}  // namespace cluster
