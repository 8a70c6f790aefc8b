// Says how a master identifies itself to agents.
#pragma once

#include <string>

#include "master/driver.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::master {

// With TLS, its certificate is enough. An agent that saw the token could act as a master.
inline std::string token_for_agents(runtime::Host& host, const MasterDriver& master) {
  return host.transport().uses_tls() ? std::string() : master.own_token();
}

}  // namespace cluster::master
