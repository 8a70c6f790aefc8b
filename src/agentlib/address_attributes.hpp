// Completes the attributes that tell clients where an agent is. The host that it advertises, which
// is known only once it has reached a master, replaces a wildcard in "http", and a "hostname" that
// other machines cannot use.
#pragma once

#include <map>
#include <string>

#include "cluster/text.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

inline std::map<std::string, std::string> with_advertised_host(
    std::map<std::string, std::string> attributes, const std::string& host) {
  if (const auto told = attributes.find("http"); told != attributes.end()) {
    const auto address = parse_endpoint(told->second);
    if (address && is_wildcard_host(address->host))
      told->second = to_string(Endpoint{host, address->port});
  }
  const auto name = attributes.find("hostname");
  if (name != attributes.end() && name->second == "localhost" && !is_loopback({host, 0}))
    name->second = host;
  return attributes;
}

}  // namespace cluster::agentlib
