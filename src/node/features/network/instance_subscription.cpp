#include "node/features/network/instance_subscription.hpp"

#include <functional>
#include <utility>

#include "client/start.hpp"

namespace cluster::node {
namespace {

Op<wire::AdminBody> ask_for_instances(calls::Call call, wire::AdminBody request, Duration timeout) {
  auto response = call.ask<wire::AdminBody>(std::move(request), timeout);
  co_return co_await response;
}

}  // namespace

InstanceSubscription::InstanceSubscription(Client client, wire::GetInstances which,
                                           proxy::InstanceWorker::Apply apply,
                                           proxy::InstanceWorker::Tick tick)
    : client_(std::move(client)),
      call_(ClientAccess::call_of(client_).detached().until(stop_.get_token())),
      hold_(ClientAccess::host_of(client_).hold()) {
  runtime::run_on_node(call_.host(), [&] {
    worker_.emplace(call_.host(), std::bind_front(ask_for_instances, call_), std::move(which),
                    std::move(apply), std::move(tick));
  });
}

InstanceSubscription::~InstanceSubscription() {
  runtime::run_on_node(call_.host(), [this] { worker_->stop_following(); });
  stop_.request_stop();
}

}  // namespace cluster::node
