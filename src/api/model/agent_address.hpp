// How agents tell clients of HTTP where to find them: in attributes.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "api/model/records.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The attribute in which an agent tells the address of its HTTP endpoints: "10.0.0.7:5051".
inline constexpr const char* http_attribute = "http";
// Returns where the agent serves HTTP. Port 0: nowhere, or it has not told yet.
Endpoint http_address(const AgentRecord&);
// The attribute that is "https" if those endpoints use TLS.
inline constexpr const char* http_scheme_attribute = "http_scheme";
inline bool serves_https(const std::map<std::string, std::string>& attributes) {
  const auto told = attributes.find(http_scheme_attribute);
  return told != attributes.end() && told->second == "https";
}
// The attribute with the name by which others reach the agent's machine, if that is not the agent's
// hostname.
inline constexpr const char* hostname_attribute = "hostname";
// Returns the name to which clients connect.
const std::string& reachable_hostname(const std::string& hostname,
                                      const std::map<std::string, std::string>& attributes);
inline const std::string& reachable_hostname(const AgentRecord& agent) {
  return reachable_hostname(agent.hostname, agent.attributes);
}
inline bool is_address_attribute(std::string_view name) {
  return name == http_attribute || name == http_scheme_attribute || name == hostname_attribute;
}

}  // namespace cluster
