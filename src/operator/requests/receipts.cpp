#include "operator/requests/receipts.hpp"

#include "base/check.hpp"
#include "operator/requests/guard.hpp"

namespace cluster::operators {

bool Receipts::replay(const Request& request, const Caller& caller, const Reply& reply) {
  const auto key = receipt_key_of(request, caller);
  if (!key) return false;
  index_new_rows();
  const auto applied = applied_.find(*key);
  const auto open = open_->find(*key);
  const bool is_open = open != open_->end();
  if (!is_open && applied == applied_.end()) return false;
  if (receipt_of(request, caller)->request !=
      (is_open ? open->second.request : applied->second.request)) {
    reply(
        failure(Errc::invalid_argument,
                "this idempotency key was used for a different change; each change needs its own"));
  } else if (is_open) {
    open->second.replies.push_back(reply);
  } else {
    reply(response_of(applied->second));
  }
  return true;
}

Reply Receipts::begin(const ChangeReceipt& change, const Reply& reply) {
  const bool is_new =
      open_->emplace(change.key, OpenChange{.request = change.request, .replies = {reply}}).second;
  CLUSTER_CHECK(is_new, "a repeated change is replayed");
  return [open = open_, key = change.key](const wire::AdminBody& response) {
    const auto ended = open->extract(key);
    CLUSTER_CHECK(!ended.empty(), "a change gets one response");
    for (const Reply& each : ended.mapped().replies) each(response);
  };
}

void Receipts::index_new_rows() {
  const AuditTrail& trail = state_.audit();
  if (applied_.size() > 2 * trail.size()) {
    applied_.clear();
    indexed_ = 0;
  }
  for (std::size_t i = trail.size(); i-- > 0 && trail[i].position > indexed_;) {
    if (const auto& receipt = trail[i].receipt) applied_.emplace(receipt->key, *receipt);
  }
  if (!trail.empty()) indexed_ = trail.rbegin()->position;
}

}  // namespace cluster::operators
