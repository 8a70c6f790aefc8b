// Adds the feature "ca" to a node.
#include <memory>

#include "master/controllers/pki/authority/service.hpp"
#include "node/composition.hpp"
#include "node/features/ca/enrolled_node.hpp"
#include "node/master_node.hpp"
#include "node/master_surroundings.hpp"

namespace cluster::node {
namespace {

void connect_signer(master::Surroundings& outside, MasterSurroundings& own,
                    const MasterNodeOptions& options) {
  if (own.parts().host.transport().uses_tls())
    outside.signer = pki::make_tls_signer(options.secrets, options.secrets_key_file);
}

std::shared_ptr<void> serve_enrollment(runtime::ListenerId listener, master::ControllerParts parts,
                                       const master::ControllerHost& controllers) {
  return std::make_shared<pki::Service>(listener, parts, controllers);
}

}  // namespace
}  // namespace cluster::node

namespace cluster {

NodeFeature NodeFeature::ca() {
  return NodeFeature([](NodeComposition& parts) {
    operators::add_ca(parts.master);
    parts.connectors.push_back(node::connect_signer);
    parts.serve_enrollment = node::serve_enrollment;
    parts.open_identity = node::EnrolledNode::open;
  });
}

}  // namespace cluster
