#include "node/master_surroundings.hpp"

#include <utility>
#include <vector>

#include "client/network_backend.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::node {

MasterSurroundings::MasterSurroundings(master::ControllerParts parts)
    : parts_(parts), agents_(parts.host, {parts.master.own_endpoint()}) {}

master::Surroundings MasterSurroundings::functions() {
  return {.ask_agent = std::bind_front(&MasterSurroundings::ask_agent, this),
          .compute = std::bind_front(&MasterSurroundings::compute, this),
          .random_bytes = net::random_bytes};
}

void MasterSurroundings::ask_agent(admin::Envelope request, Done<wire::AdminBody> done) {
  agents_.send(std::move(request)).then(std::move(done));
}

std::shared_ptr<calls::Connection> MasterSurroundings::connect() const {
  return std::make_shared<calls::Connection>(
      parts_.host, ClientOptions(), [&](runtime::Host& host) {
        return std::make_unique<calls::NetworkBackend>(
            host, std::vector{parts_.master.own_endpoint()}, std::nullopt);
      });
}

void MasterSurroundings::compute(std::function<void()> work, std::function<void()> done) {
  workers_.start([this, work = std::move(work), done = std::move(done)] {
    work();
    parts_.host.post(done);
  });
}

}  // namespace cluster::node
