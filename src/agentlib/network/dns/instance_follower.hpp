// Keeps a client informed of the instances of services, whichever master leads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agentlib/network/dns/discovery_cursor.hpp"
#include "agentlib/network/dns/discovery_view.hpp"
#include "api/admin/client.hpp"
#include "api/wire/service_messages.hpp"
#include "runtime/host.hpp"

namespace cluster::dns {

// Created, used and destroyed on the node thread, where the host must also deliver continuations.
class InstanceFollower {
 public:
  using Observer = std::function<void(const wire::InstanceRows&)>;
  using AskLeader = std::function<Op<wire::AdminBody>(wire::AdminBody request, Duration timeout)>;

  // Calls `observer` with the instances, and again after each change. While no master answers,
  // nothing is called, so the last known instances remain.
  // `which` selects the instances. With `changes` the observer gets only what has changed, where
  // the masters know that. Without an observer, the rows for an `agent` are not decoded.
  InstanceFollower(runtime::Host&, AskLeader, Observer observer, wire::GetInstances which = {});
  InstanceFollower(const InstanceFollower&) = delete;
  InstanceFollower& operator=(const InstanceFollower&) = delete;

  // Calls `done` once the observer has everything that the leader knows now, or when the leader
  // cannot be asked.
  void catch_up(std::function<void()> done);

 private:
  void ask();
  bool is_behind(const wire::AdminBody& probed) const;
  Result<void> take(Result<wire::AdminBody>);
  Result<void> take_update(const wire::DiscoveryUpdate&);
  void on_failure(const Error&);
  void forget_topics();
  void finish_catch_ups();

  runtime::Host& host_;
  const AskLeader ask_leader_;
  const Observer observer_;
  const Logger logger_;
  wire::GetInstances request_;
  DiscoveryCursor cursor_;
  DiscoveryView view_;
  bool has_instances_ = false;
  bool is_cut_off_ = false;      // The last request has failed.
  bool is_denied_ = false;       // It failed for lack of permission, and has not been repeated yet.
  bool was_denied_ = false;      // The last failure was a denial.
  std::uint64_t last_poll_ = 0;  // Responses to earlier polls are ignored.
  std::vector<std::function<void()>> catch_ups_;  // These wait for the last poll.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::dns
