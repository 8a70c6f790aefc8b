// Marathon's REST API as an API of a master's gateway.
#pragma once

#include <memory>

#include "node/gateway/http_api.hpp"

namespace cluster::marathon {

std::unique_ptr<gateway::HttpApi> make_http_api();

}  // namespace cluster::marathon
