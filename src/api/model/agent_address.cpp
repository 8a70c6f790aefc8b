#include "api/model/agent_address.hpp"

#include <utility>

namespace cluster {

Endpoint http_address(const AgentRecord& agent) {
  const auto told = agent.attributes.find(http_attribute);
  if (told != agent.attributes.end()) {
    if (auto address = parse_endpoint(told->second)) return *std::move(address);
  }
  return {agent.endpoint.host, 0};
}

const std::string& reachable_hostname(const std::string& hostname,
                                      const std::map<std::string, std::string>& attributes) {
  const auto told = attributes.find(hostname_attribute);
  return told == attributes.end() || told->second.empty() ? hostname : told->second;
}

}  // namespace cluster
