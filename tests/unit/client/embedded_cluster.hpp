// Real nodes in the test's process, for tests of `Client`.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client.hpp"
#include "cluster/node.hpp"
#include "tests/catch.hpp"
#include "tests/unit/client/results.hpp"
#include "tests/unit/sockets.hpp"

namespace cluster::test {

class EmbeddedCluster {
 public:
  explicit EmbeddedCluster(std::size_t members = 1, std::size_t agents = 1,
                           ClusterUid uid = ClusterUid(7),
                           Duration agent_timeout = NodeOptions().agent_timeout) {
    REQUIRE(::mkdtemp(folder.data()) != nullptr);
    std::ofstream(folder + "/key") << std::string(64, 'a') << '\n';
    std::filesystem::permissions(folder + "/key", std::filesystem::perms::owner_read);
    std::vector<Peer> peers;
    for (std::size_t i = 0; i < members; ++i) {
      endpoints.push_back({.host = "127.0.0.1", .port = free_port()});
      peers.push_back({.id = NodeId(i + 1), .endpoint = endpoints.back()});
    }
    for (std::size_t i = 0; i < members + agents; ++i) {
      NodeOptions options{.directory = folder + "/" + std::to_string(i), .is_member = i < members};
      if (options.is_member) {
        options.log = {.cluster = uid, .self = peers[i].id, .members = peers};
        options.agent_timeout = agent_timeout;
        options.secrets_key_file = folder + "/key";
      } else {
        options.agent = agent_options(i - members);
        options.service_addresses = "none";
      }
      nodes.push_back(value_of(Node::open(runtime, options)));
    }
    for (Node& node : nodes) value_of(node.wait_until_serving());
  }
  EmbeddedCluster(const EmbeddedCluster&) = delete;
  EmbeddedCluster& operator=(const EmbeddedCluster&) = delete;
  ~EmbeddedCluster() {
    for (std::size_t i = endpoints.size(); i < nodes.size(); ++i) {
      static_cast<void>(nodes[i].stop_agent(true).get());
    }
    nodes.clear();
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
  }

  // Returns a new client, which no node's end closes.
  Client connect() {
    return value_of(
        Client::connect(runtime, {.masters = endpoints, .timeout = std::chrono::minutes(1)}));
  }
  // Returns the index of the leading member.
  std::size_t leader() {
    for (;;) {
      value_of(connect().agent_api().list());
      for (std::size_t i = 0; i < endpoints.size(); ++i) {
        if (nodes[i].status().leadership.is_self) return i;
      }
    }
  }

  std::string folder = std::filesystem::temp_directory_path() / "cluster-client-XXXXXX";
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  std::vector<Endpoint> endpoints;  // The members listen here.
  std::vector<Node> nodes;          // The members, and then the agents "host-0", "host-1"...

 private:
  AgentOptions agent_options(std::size_t index) const {
    AgentOptions agent;
    agent.masters = endpoints;
    agent.hostname = "host-" + std::to_string(index);
    agent.resources = value_of(Resources::parse("cpus:8;mem:4096;disk:4096"));
    agent.supervisor = CLUSTER_TEST_SUPERVISOR;
    return agent;
  }
};

}  // namespace cluster::test
