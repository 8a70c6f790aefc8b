// `cluster apis proxy`, and the proxies that `cluster apis env mesos` keeps in the background.
#pragma once

#include <cstdint>

#include "cli.hpp"
#include "client.hpp"

namespace cluster::app {

// Returns the address of a proxy with this client's cluster, credentials and project, and starts
// one if none runs. `options` have opened the client. Port 0: any.
Result<Endpoint> find_or_start_proxy(const CliClient&, const ConnectOptions& options,
                                     std::uint16_t port);

void add_api_proxy(CliCommand apis);

}  // namespace cluster::app
