// Lists the APIs that gateways serve beside the web UI. Nothing else in src depends on
// src/adapters, which the build can leave out (CLUSTER_ADAPTERS).
#include <memory>
#include <utility>
#include <vector>

#include "cluster/gateway.hpp"
#include "node/gateway/http_api.hpp"

#ifdef CLUSTER_HAS_ADAPTERS
#include "adapters/chronos/http_api.hpp"
#include "adapters/dcos/api.hpp"
#include "adapters/docker/api.hpp"
#include "adapters/ecs/api.hpp"
#include "adapters/hosting/api_host.hpp"
#include "adapters/marathon/http_api.hpp"
#include "adapters/mesos_gateway/agent_api.hpp"
#include "adapters/mesos_gateway/master_api.hpp"
#endif

namespace cluster {
namespace {

std::vector<std::unique_ptr<gateway::HttpApi>> master_apis() {
  std::vector<std::unique_ptr<gateway::HttpApi>> apis;
#ifdef CLUSTER_HAS_ADAPTERS
  hosting::OptionalApis optional;
  optional["dcos"] = dcos::make_api();
  optional["docker"] = docker::make_api();
  optional["ecs"] = ecs::make_api();
  apis.push_back(hosting::make_api_host(std::move(optional)));
  apis.push_back(marathon::make_http_api());
  apis.push_back(chronos::make_http_api());
  apis.push_back(gateway::make_mesos_master_api());  // The last one: it serves every path.
#endif
  return apis;
}

std::unique_ptr<gateway::AgentApi> agent_api() {
#ifdef CLUSTER_HAS_ADAPTERS
  return gateway::make_mesos_agent_api();
#else
  return nullptr;
#endif
}

}  // namespace

std::shared_ptr<Gateway> mesos_gateway(GatewayOptions options) {
  return gateway::make_gateway(std::move(options), master_apis());
}

std::shared_ptr<AgentGateway> mesos_agent_gateway(GatewayOptions options) {
  return gateway::make_agent_gateway(std::move(options), agent_api());
}

}  // namespace cluster
