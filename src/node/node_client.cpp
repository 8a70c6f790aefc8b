// Implements `Node::client`. Its requests take the network, like those of any other client.
#include "client/start.hpp"
#include "node/node_parts.hpp"

namespace cluster {

struct NodeClient {
  static Client of(Node&);
};

Client client_of_node(Node& node) { return NodeClient::of(node); }

Client NodeClient::of(Node& node) {
  Node::Impl* const impl = node.impl_.get();
  const auto open = [&] {
    if (impl->client) return;
    impl->connection = std::make_shared<calls::Connection>(
        impl->outer, ClientOptions{.token = impl->options.token}, [&](runtime::Host& host) {
          auto backend =
              std::make_unique<calls::NetworkBackend>(host, node.masters(), std::nullopt);
          if (!impl->is_closed) impl->backend = backend.get();
          backend->set_home(impl->agent_home);
          return backend;
        });
    impl->client = std::make_shared<Client>(ClientAccess::make(impl->connection));
    if (impl->is_closed) impl->connection->close();
  };
  runtime::run_on_node(impl->outer, open);
  if (!impl->client) {
    // This process is a fork, so each call fails before it needs a backend.
    return ClientAccess::make(std::make_shared<calls::Connection>(
        impl->outer, ClientOptions(), [](runtime::Host&) { return nullptr; }));
  }
  return *impl->client;
}

}  // namespace cluster
