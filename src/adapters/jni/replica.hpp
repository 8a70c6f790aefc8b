// This process's replica of a log, as org.apache.mesos.Log and LogState have one.
//
// Mesos' constructors give a quorum, a folder, and where the replicas find each other. Here, the
// smallest number of replicas with this quorum forms a cluster as soon as all of them were started
// once. The folder remembers it, so any quorum of them is enough afterwards. A replica with an
// empty folder joins them, and takes the place of one that is gone.
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "adapters/jni/replica_group.hpp"
#include "adapters/zookeeper/session.hpp"
#include "cluster/formation.hpp"
#include "cluster/log.hpp"
#include "cluster/registry.hpp"
#include "cluster/runtime.hpp"

namespace cluster::jni {

struct ReplicaOptions {
  bool has_keys = false;  // It is a registry's log: use `keys` instead of `log`.
  std::int64_t quorum = 1;
  std::string folder{};
  std::vector<Endpoint> replicas{};           // The others, if they do not meet in ZooKeeper.
  std::optional<zookeeper::Address> place{};  // Where they do.
  std::chrono::milliseconds zookeeper_timeout{};
};

// May be used from any thread.
class Replica {
 public:
  // Reads its address and certificates from the environment (v1client/libprocess_settings.hpp).
  // Returns at once; fails if the options, the folder or the environment cannot be used.
  static Result<std::shared_ptr<Replica>> start(const ReplicaOptions&);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // Waits until the cluster has formed and the replica is open. The error says who is missing.
  Result<void> wait_until_open(std::chrono::milliseconds timeout);
  // Ends all waiting, for good.
  void stop() { stop_.request_stop(); }

  // Only once it is open.
  Log& log() { return keys_ ? keys_->log() : *log_; }
  Registry& keys() { return *keys_; }

 private:
  Replica(const ReplicaOptions&, RuntimeOptions);
  Result<void> begin(const Endpoint& listen, const Endpoint& advertise);
  Result<void> form();

  const ReplicaOptions options_;
  const std::size_t founders_;
  const std::string secret_;
  std::stop_source stop_;
  Runtime runtime_;
  std::shared_ptr<ReplicaGroup> group_;  // None without ZooKeeper.
  std::optional<Forming> forming_;
  std::optional<Log> log_;
  std::optional<Registry> keys_;
  std::optional<MemberKeeper> keeper_;
  std::shared_future<Result<void>> opened_;  // Last, because its thread uses the rest.
};

}  // namespace cluster::jni
