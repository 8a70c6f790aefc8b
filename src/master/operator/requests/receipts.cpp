#include "master/operator/requests/receipts.hpp"

#include "base/check.hpp"
#include "master/operator/requests/guard.hpp"
#include "master/state/revisions.hpp"

namespace cluster::operators {
namespace {

wire::AdminBody reused_key() { return failure(Errc::invalid_argument, wire::key_is_reused); }

wire::Receipt shown_receipt(const ReceiptRecord& kept, std::uint64_t call, bool is_repeated) {
  return {.is_repeated = is_repeated,
          .is_same_call = is_repeated && call != 0 && call == kept.terms.call,
          .position = kept.position,
          .response = kept.change.response,
          .note = kept.terms.note,
          .row = kept.row};
}

// Turns a successful response into a receipt, if the request wishes one. `known` stands in for a
// row that the table lacks. If it has no position, the change has only just ended.
Reply with_receipt(const ClusterState& state, const Request& request, ReceiptRecord known,
                   bool is_repeated, const Reply& reply) {
  if (!request.guard.wish) return reply;
  return [&state, call = request.guard.wish->call, known = std::move(known), is_repeated,
          reply](const wire::AdminBody& response) {
    if (response.is<wire::Failure, wire::AdminRedirect>()) return reply(response);
    const ReceiptRecord* kept = state.receipts().get(known.change.key);
    wire::Receipt receipt = shown_receipt(kept != nullptr ? *kept : known, call, is_repeated);
    receipt.response = wire::pack_response(response);
    if (receipt.position == 0) {
      receipt.position = state.applied().value();
      if (known.terms.subject) receipt.row = registry::copy_row(state, *known.terms.subject);
    }
    reply(std::move(receipt));
  };
}

}  // namespace

bool Receipts::replay(const Request& request, const Caller& caller, const Reply& reply) {
  const auto key = receipt_key_of(request, caller);
  if (!key) return false;
  const auto open = open_->find(*key);
  const bool is_open = open != open_->end();
  const auto first = is_open ? open->second.receipt : find_applied(*key);
  if (!first) return false;
  const std::uint64_t call = request.guard.wish ? request.guard.wish->call : 0;
  const bool is_same = call != 0 && first->terms.call != 0
                           ? call == first->terms.call
                           : receipt_of(request, caller)->request == first->change.request;
  Reply respond = with_receipt(state_, request, *first, true, reply);
  if (!is_same) {
    respond(reused_key());
  } else if (is_open) {
    open->second.replies.push_back(std::move(respond));
  } else {
    respond(wire::unpack_response(first->change.response));
  }
  return true;
}

Reply Receipts::begin(const Request& request, const ChangeReceipt& change,
                      const std::optional<ReceiptTerms>& terms, const Reply& reply) {
  OpenChange begun{.receipt = {.change = change, .terms = terms.value_or(ReceiptTerms())}};
  begun.replies.push_back(with_receipt(state_, request, begun.receipt, false, reply));
  const bool is_new = open_->emplace(change.key, std::move(begun)).second;
  CLUSTER_CHECK(is_new, "a repeated change is replayed");
  return [open = open_, key = change.key](const wire::AdminBody& response) {
    const auto ended = open->extract(key);
    CLUSTER_CHECK(!ended.empty(), "a change gets one response");
    for (const Reply& each : ended.mapped().replies) each(response);
  };
}

wire::AdminBody Receipts::look_up(const wire::GetReceipt& get, const Caller& caller) {
  const auto first = find_applied(receipt_key_of(get.key, caller));
  if (!first) return wire::Receipt();
  if (get.call != 0 && first->terms.call != 0 && get.call != first->terms.call) return reused_key();
  return shown_receipt(*first, get.call, true);
}

std::optional<ReceiptRecord> Receipts::find_applied(std::uint64_t key) {
  if (const ReceiptRecord* kept = state_.receipts().get(key)) return *kept;
  index_new_rows();
  const auto row = applied_.find(key);
  if (row == applied_.end()) return std::nullopt;
  return ReceiptRecord{.change = row->second.first, .position = row->second.second};
}

void Receipts::index_new_rows() {
  const AuditTrail& trail = state_.audit();
  if (applied_.size() > 2 * trail.size()) {
    applied_.clear();
    indexed_ = 0;
  }
  for (std::size_t i = trail.size(); i-- > 0 && trail[i].position > indexed_;) {
    if (const auto& receipt = trail[i].receipt)
      applied_.try_emplace(receipt->key, *receipt, trail[i].position);
  }
  if (!trail.empty()) indexed_ = trail.rbegin()->position;
}

}  // namespace cluster::operators
