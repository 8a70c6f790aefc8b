// A real master with TLS, and connections with certificates of all kinds of principals.
#pragma once

#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "cluster/node.hpp"
#include "tests/unit/net/tls_support.hpp"

namespace cluster::test {

inline constexpr Duration permissions_patience = std::chrono::seconds(60);

// One master, and a connection with its own certificate for each principal.
class GuardedMaster {
 public:
  explicit GuardedMaster(std::shared_ptr<Gateway> gateway = nullptr,
                         void (*adjust)(NodeOptions&) = nullptr) {
    std::string path = std::filesystem::temp_directory_path() / "cluster-rights-XXXXXX";
    REQUIRE(::mkdtemp(path.data()) != nullptr);
    folder_ = path;
    NodeOptions options{.directory = folder_,
                        .log = {.cluster = ClusterUid(7),
                                .self = NodeId(1),
                                .members = {{NodeId(1), {"127.0.0.1", 0}}}},
                        .gateway = std::move(gateway)};
    if (adjust != nullptr) adjust(options);
    has_agent_ = options.agent.has_value();
    auto opened = Node::open(runtime_, std::move(options));
    if (!opened) FAIL(opened.error().message());
    node_.emplace(*std::move(opened));
    REQUIRE(node_->wait_until_serving(permissions_patience).get());
    endpoint_ = node_->status().endpoint;
  }
  ~GuardedMaster() {
    connections_.clear();
    if (has_agent_) static_cast<void>(node_->stop_agent(true).get());
    node_.reset();
    std::filesystem::remove_all(folder_);
  }

  // `token` replaces what the certificate says.
  Result<wire::AdminBody> ask(const std::string& principal, wire::AdminBody body,
                              std::string token = {}) {
    return client_of(principal)
        .ask_at(endpoint_, std::move(body), permissions_patience, std::move(token))
        .get();
  }
  Result<wire::AdminBody> ask_agent(const std::string& principal, wire::AdminBody body,
                                    std::string token = {}) {
    return client_of(principal)
        .ask_at(node_->status().agent->endpoint, std::move(body), permissions_patience,
                std::move(token))
        .get();
  }
  const Endpoint& endpoint() const { return endpoint_; }
  runtime::Host& host_of(const std::string& principal) {
    client_of(principal);
    return connections_[principal]->runtime.host();
  }
  const std::string& folder() const { return folder_; }
  // Masters know the requests once they have agreed on the newest format of the state.
  Result<wire::AdminBody> ask_when_able(const std::string& principal, const wire::AdminBody& body) {
    while (true) {
      auto answer = ask(principal, body);
      if (answer || answer.error().code != Errc::unsupported) return answer;
    }
  }

 private:
  static std::vector<std::string> names_of(const std::string& principal) {
    if (principal == "master") return {"cluster:member:1"};
    if (principal == "agent") return {"cluster:agent:a1"};
    if (principal == "nobody") return {"urn:somebody"};
    return {"cluster:client:" + principal};
  }
  admin::Client& client_of(const std::string& principal) {
    std::unique_ptr<Connection>& known = connections_[principal];
    if (!known) known = std::make_unique<Connection>(authority_.issue(names_of(principal)));
    return known->client;
  }

  struct Connection {
    explicit Connection(Certificates certificates)
        : runtime(Runtime::threads(net_test::with_tls(std::move(certificates)))) {}
    Runtime runtime;
    admin::Client client{runtime.host(), {}};
  };

  const net_test::Authority authority_;
  std::string folder_;
  Runtime runtime_ = Runtime::threads(net_test::with_tls(authority_.member(1)));
  std::optional<Node> node_;
  Endpoint endpoint_;
  bool has_agent_ = false;
  std::map<std::string, std::unique_ptr<Connection>> connections_;
};

}  // namespace cluster::test
