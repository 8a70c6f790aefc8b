// Makes the addresses of agents available under the gateway's namespace.
#pragma once

#include "api/model/agent_address.hpp"

namespace cluster::gateway {

using cluster::hostname_attribute;
using cluster::http_address;
using cluster::http_attribute;
using cluster::http_scheme_attribute;
using cluster::is_address_attribute;
using cluster::reachable_hostname;
using cluster::serves_https;

}  // namespace cluster::gateway
