// A channel that encrypts what another one sends.
#pragma once

#include <memory>
#include <string>

#include "adapters/v1client/channel.hpp"
#include "runtime/net/tls/tls_context.hpp"

namespace cluster::v1client {

// Completes the handshake. `spare` must outlive the channel.
Result<std::unique_ptr<Channel>> open_tls(std::unique_ptr<Channel> plain,
                                          std::shared_ptr<net::TlsContext>, std::string& spare,
                                          const Endpoint& server, Deadline);

}  // namespace cluster::v1client
