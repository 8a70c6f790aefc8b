// Follows the instances of services through a `Client`, for the DNS server and the ingress.
#pragma once

#include <optional>
#include <stop_token>

#include "agentlib/network/proxy/instance_worker.hpp"
#include "api/wire/service_messages.hpp"
#include "client/call.hpp"
#include "cluster/client.hpp"

namespace cluster::node {

class InstanceSubscription {
 public:
  // `apply` and `tick` run on a thread of their own. The client's deadline and cancellation do not
  // apply.
  InstanceSubscription(Client, wire::GetInstances which, proxy::InstanceWorker::Apply apply,
                       proxy::InstanceWorker::Tick tick = {});
  InstanceSubscription(const InstanceSubscription&) = delete;
  InstanceSubscription& operator=(const InstanceSubscription&) = delete;
  ~InstanceSubscription();  // Waits for `apply`.

  bool is_forked() const { return call_.host().is_forked(); }

 private:
  const Client client_;  // Keeps the connections open.
  std::stop_source stop_;
  const calls::Call call_;
  runtime::HostHold hold_;
  std::optional<proxy::InstanceWorker> worker_;
};

}  // namespace cluster::node
