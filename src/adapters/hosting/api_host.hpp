// Opens and closes the ports of the optional APIs at one master, as the cluster's settings say.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "adapters/hosting/optional_api.hpp"
#include "node/gateway/http_api.hpp"

namespace cluster::hosting {

using OptionalApis = std::map<std::string, std::unique_ptr<OptionalApi>>;  // See `known_apis`.

// The result serves no path of the gateway, but uses its address, certificates and rules.
std::unique_ptr<gateway::HttpApi> make_api_host(OptionalApis);

}  // namespace cluster::hosting
