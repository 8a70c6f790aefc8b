// Makes the gateways that a node's settings ask for.
#include <string>

#include "cluster/gateway.hpp"
#include "cluster/node_settings.hpp"

#ifdef CLUSTER_HAS_ADAPTERS
#include "adapters/zookeeper/session.hpp"
#endif

namespace cluster {
namespace {

Result<void> check_zookeeper_url([[maybe_unused]] const std::string& url) {
#ifdef CLUSTER_HAS_ADAPTERS
  if (const auto address = zookeeper::parse_address(url); !address) return address.error();
  return zookeeper::check_supported();
#else
  return Error{Errc::unsupported,
               "this build cannot register masters in ZooKeeper: it has no APIs of Mesos"};
#endif
}

}  // namespace

Result<NodeOptions> ConfiguredNode::options(const Tls& certificates) const {
  if (http && !http->zookeeper.empty()) {
    if (const auto valid = check_zookeeper_url(http->zookeeper); !valid)
      return Error{valid.error().code, "--zk: " + valid.error().context};
  }
  const auto secured = [&certificates](GatewayOptions wanted) {
    if (wanted.tls && !wanted.tls->certificates) wanted.tls = certificates;
    return wanted;
  };
  NodeOptions all = node;
  if (http) all.gateway = mesos_gateway(secured(*http));
  // Without a port, it still serves the agent's executors.
  if (node.agent)
    all.agent_gateway =
        mesos_agent_gateway(secured(agent_http.value_or(GatewayOptions{.listen = {}})));
  return all;
}

}  // namespace cluster
