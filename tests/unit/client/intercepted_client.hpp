// A `Client` whose requests pass through a function of the test, which can record them or lose
// their responses.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "client/network_backend.hpp"
#include "client/start.hpp"
#include "tests/unit/client/embedded_cluster.hpp"

namespace cluster::test {

// Runs on the node thread. `network` sends a request to the cluster.
using Interceptor = std::function<Op<wire::AdminBody>(admin::Envelope, calls::Backend& network)>;

class InterceptingBackend final : public calls::Backend {
 public:
  InterceptingBackend(runtime::Host& host, std::vector<Endpoint> masters,
                      std::optional<Endpoint> socket, Interceptor intercept)
      : network_(host, std::move(masters), std::move(socket)), intercept_(std::move(intercept)) {}

  Op<wire::AdminBody> send(admin::Envelope request) override {
    return intercept_(std::move(request), network_);
  }
  std::vector<Endpoint> masters() const override { return network_.masters(); }
  std::optional<Endpoint> socket() const override { return network_.socket(); }

 private:
  calls::NetworkBackend network_;
  Interceptor intercept_;
};

inline Client intercepted_client(EmbeddedCluster& cluster, const Interceptor& intercept,
                                 const std::optional<Endpoint>& socket = {}) {
  return ClientAccess::make(std::make_shared<calls::Connection>(
      cluster.runtime.host(), ClientOptions{.timeout = std::chrono::minutes(1)},
      [&](runtime::Host& host) {
        return std::make_unique<InterceptingBackend>(host, cluster.endpoints, socket, intercept);
      }));
}

}  // namespace cluster::test
