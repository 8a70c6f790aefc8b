// Three masters with real sockets and logs, and a client that is no member.
#pragma once

#include <unistd.h>

#include <array>
#include <filesystem>

#include "api/admin/client.hpp"
#include "cluster/runtime.hpp"
#include "node/master_node.hpp"
#include "tests/catch.hpp"
#include "tests/unit/sockets.hpp"

namespace cluster::test {

inline constexpr std::size_t key_masters = 3;
inline constexpr Duration key_patience = std::chrono::seconds(120);

class ThreeMasters {
 public:
  ThreeMasters() {
    std::string path = std::filesystem::temp_directory_path() / "cluster-keys-XXXXXX";
    REQUIRE(::mkdtemp(path.data()) != nullptr);
    folder_ = path;
    for (std::size_t i = 0; i < key_masters; ++i) {
      peers_.push_back({NodeId(i + 1), {"127.0.0.1", test::free_port()}});
    }
    for (std::size_t i = 0; i < key_masters; ++i) start(i);
    std::vector<Endpoint> all;
    for (const Peer& peer : peers_) all.push_back(peer.endpoint);
    client_ = std::make_unique<admin::Client>(own_.host(), all);
  }
  ~ThreeMasters() {
    for (auto& one : nodes_) one.reset();
    client_.reset();
    std::filesystem::remove_all(folder_);
  }

  // Returns a registry for a process that is not a master.
  Registry keys() {
    RegistryClientOptions options{.request_timeout = key_patience,
                                  .progress_interval = std::chrono::milliseconds(100)};
    for (const Peer& peer : peers_) options.members.push_back(peer.endpoint);
    return Registry::connect(own_, std::move(options)).value();
  }
  // Returns the answer of one particular master.
  Result<registry::KeyAnswer> ask_at(std::size_t i, const registry::KeyCommand& command) {
    auto answer =
        admin::expect<wire::KeysAnswer>(ask_led(i, wire::AskKeys{registry::encode(command)}));
    if (!answer) return std::move(answer).error();
    return registry::decode_answer(answer->answer.view()).value();
  }
  Result<registry::KeyNews> watch_at(std::size_t i, const registry::KeyWatchRequest& question,
                                     Duration wait) {
    auto answer = admin::expect<wire::KeyEvents>(
        ask_led(i, wire::WatchKeys{.what = registry::encode(question), .wait = wait}));
    if (!answer) return std::move(answer).error();
    return registry::decode_key_news(answer->batch.view());
  }
  admin::Client& client() { return *client_; }
  const Endpoint& endpoint(std::size_t i) const { return peers_[i].endpoint; }
  void stop(std::size_t i) { nodes_[i].reset(); }
  node::MasterNode& node(std::size_t i) { return *nodes_[i]; }
  void start(std::size_t i) {
    node::MasterNodeOptions options{.version = "test"};
    options.log.self = peers_[i].id;
    options.log.members = peers_;
    options.log.cluster = ClusterUid(77);
    options.log.directory = folder_ + "/" + std::to_string(i + 1);
    options.log.election_timeout = std::chrono::seconds(2);
    options.log.heartbeat_interval = std::chrono::milliseconds(50);
    states_[i] = std::make_unique<registry::RegistryDriver>(runtimes_[i].host());
    auto started = node::MasterNode::start(runtimes_[i].host(), *states_[i], options,
                                           NodeComposition(NodeFeature::all()));
    if (!started) FAIL(started.error().message());
    nodes_[i] = *std::move(started);
  }

 private:
  // Repeats the request while that master knows no leader.
  Result<wire::AdminBody> ask_led(std::size_t i, const wire::AdminBody& request) {
    for (const Time end = own_.host().now() + key_patience;;) {
      auto answer = client_->ask_at(peers_[i].endpoint, request, key_patience).get();
      if (answer || answer.error().code != Errc::no_leader || own_.host().now() > end)
        return answer;
    }
  }

  static Runtime make_runtime() {
    return Runtime::threads({.security = cluster::Insecure{}, .deliver_on_node_thread = true});
  }

  std::array<Runtime, key_masters> runtimes_{make_runtime(), make_runtime(), make_runtime()};
  Runtime own_ = make_runtime();
  std::string folder_;
  std::vector<Peer> peers_;
  std::array<std::unique_ptr<registry::RegistryDriver>, key_masters> states_;
  std::array<std::unique_ptr<node::MasterNode>, key_masters> nodes_;
  std::unique_ptr<admin::Client> client_;
};

}  // namespace cluster::test
