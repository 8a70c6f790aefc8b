#include "master/operator/request_shares.hpp"

#include <memory>
#include <stop_token>
#include <utility>

#include "registry/service/key_service.hpp"

namespace cluster::operators {

bool hold_request_share(registry::ShareLedger& ledger, const ClusterState& state,
                        const Request& request, Reply& reply) {
  const registry::ShareOwner owner = registry::share_owner(state, request.caller);
  if (!owner.needs_share()) return true;
  const bool is_wait = wire::describe_request(request.body).is_waiting_query();
  const auto held = ledger.take(
      state, {.limit = registry::SharedLimit::requests, .owner = owner, .is_wait = is_wait});
  if (!held) {
    reply(failure(held.error()));
    return false;
  }
  auto release = [hold = *held] { hold->release(); };
  // The leader drops a wait whose client has gone when it needs the room. A watch of keys stays.
  std::shared_ptr<void> on_gone;
  if (is_wait && !registry::is_about_keys(request.body))
    on_gone = std::make_shared<std::stop_callback<decltype(release)>>(request.cancel, release);
  reply = [release, on_gone, send = std::move(reply)](wire::AdminBody response) {
    release();
    send(std::move(response));
  };
  return true;
}

}  // namespace cluster::operators
