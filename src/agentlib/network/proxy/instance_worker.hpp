// Tells the instances of services to a function that may block, on a thread of its own.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <thread>

#include "agentlib/network/dns/instance_follower.hpp"
#include "api/wire/service_messages.hpp"
#include "runtime/host.hpp"

namespace cluster::proxy {

class InstanceWorker {
 public:
  // Returns false if something is missing: it is called again after ten seconds, or with the next
  // change. If `which` asks for changes, it gets each of them once.
  using Apply = std::function<bool(const wire::InstanceRows&)>;
  // Runs on the same thread once a second, also before the first list.
  using Tick = std::function<void()>;

  // Created on the node thread, where the host must also deliver continuations.
  InstanceWorker(runtime::Host&, dns::InstanceFollower::AskLeader, wire::GetInstances which,
                 Apply apply, Tick tick = {});
  InstanceWorker(const InstanceWorker&) = delete;
  InstanceWorker& operator=(const InstanceWorker&) = delete;
  ~InstanceWorker();  // Waits for `apply`, so it must not run on the node thread.

  void stop_following();  // Call it on the node thread before the end.

  // Blocks until `apply` has handled everything that the leader knows now, for at most ten seconds.
  // Returns false if it timed out or was stopped. Must not run on the node thread.
  bool catch_up(const std::stop_token&);

 private:
  void add(const wire::InstanceRows&);
  void work(const std::stop_token&, const Apply&);

  runtime::Host& host_;
  const bool takes_changes_;
  const Tick tick_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::optional<wire::InstanceRows> next_;  // The thread has not applied it yet.
  std::uint64_t received_ = 0;              // Counts the follower's updates.
  std::uint64_t applied_ = 0;
  std::shared_ptr<dns::InstanceFollower> follower_;           // Node thread only.
  const std::weak_ptr<dns::InstanceFollower> weak_follower_;  // Other threads may copy it.
  std::jthread thread_;
};

}  // namespace cluster::proxy
