// Three members of a registry in one process, with real sockets and disks.
#pragma once

#include <cstdlib>

#include <array>
#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "cluster/registry.hpp"
#include "tests/catch.hpp"
#include "tests/unit/sockets.hpp"

namespace cluster::test {

using namespace std::chrono_literals;

template <class T>
T get(Op<T> op) {
  Result<T> result = op.get();
  if (!result) FAIL(result.error().message());
  return *std::move(result);
}

class Folder {
 public:
  Folder() {
    std::string name = std::filesystem::temp_directory_path() / "cluster-registry-XXXXXX";
    REQUIRE(::mkdtemp(name.data()));
    path_ = name;
  }
  ~Folder() { std::filesystem::remove_all(path_); }
  std::string operator/(const std::string& name) const { return path_ / name; }

 private:
  std::filesystem::path path_;
};

class Registries {
 public:
  using Change = std::function<void(RegistryOptions&)>;  // Applied to the options of all members.

  explicit Registries(Change change = {}) : change_(std::move(change)) {
    for (std::uint64_t i = 1; i <= 3; ++i) {
      peers_.push_back({NodeId(i), {"127.0.0.1", cluster::test::free_port()}});
    }
    for (std::size_t i = 0; i < 3; ++i) start(i);
    lead(0);
  }
  void start(std::size_t i) {
    RegistryOptions options;
    options.log.directory = folder_ / std::to_string(i + 1);
    options.log.self = peers_[i].id;
    options.log.members = peers_;
    options.log.cluster = ClusterUid(9);
    options.log.election_timeout = 3s;
    options.log.heartbeat_interval = 50ms;
    options.log.request_timeout = 60s;
    options.log.disk_stall_timeout = 60s;  // A busy machine must not change the leader.
    options.progress_interval = 100ms;
    if (change_) change_(options);
    auto registry = Registry::open(runtime_, options);
    if (!registry) FAIL(registry.error().message());
    registries_[i].emplace(*std::move(registry));
  }
  void stop(std::size_t i) { registries_[i].reset(); }
  // Removes a running member's directory: its next new file can't be created.
  void lose_disk(std::size_t i) {
    std::error_code ignored;
    std::filesystem::remove_all(folder_ / std::to_string(i + 1), ignored);
  }
  // Makes this member the leader now, so that no test waits for an election timeout.
  void lead(std::size_t i) {
    while (!registries_[i]->log().start_writer().get()) {
    }
  }
  Registry& operator[](std::size_t i) { return *registries_[i]; }
  // Connects a client that is not a member and knows only these members.
  Registry connect(std::vector<std::size_t> members = {0, 1, 2},
                   RegistryClientOptions options = {.request_timeout = 60s,
                                                    .progress_interval = 100ms}) {
    options.members.clear();
    for (std::size_t i : members) options.members.push_back(peers_[i].endpoint);
    auto client = Registry::connect(runtime_, options);
    if (!client) FAIL(client.error().message());
    return *std::move(client);
  }

  std::string value(std::size_t i, const std::string& key) {
    auto found = get(registries_[i]->get(key));
    return found ? std::string(found->value.view()) : "-";
  }

 private:
  Change change_;
  Folder folder_;
  Runtime runtime_ = Runtime::threads({.security = cluster::Insecure{}});
  std::vector<Peer> peers_;
  std::array<std::optional<Registry>, 3> registries_;
};

// Polls until `is_so` is true. Returns false if it takes too long for any machine.
template <class Is>
bool comes_true(Is is_so) {
  auto end = std::chrono::steady_clock::now() + 60s;
  while (!is_so()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(5ms);  // poll
  }
  return true;
}

}  // namespace cluster::test
