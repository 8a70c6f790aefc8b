// The table of receipts (ADR 0063).
#include <utility>

#include "master/state/apply.hpp"
#include "master/state/revisions.hpp"

namespace cluster {

void RegistryApply::update_receipts(const Audited& command) {
  ReceiptIndex& order = state_.receipt_index_;
  // Only a few expire with each change, so that one wrong clock does not empty the table.
  constexpr int expired_max = 4;
  for (int i = 0; i < expired_max; ++i) {
    if (const auto key = order.expired(command.at)) order.erase(erase(tables_.receipts, *key));
  }
  if (!command.receipt || !command.terms || tables_.receipts.contains(command.receipt->key)) return;

  ReceiptRecord kept{.change = *command.receipt, .terms = *command.terms, .position = at_.value()};
  if (kept.terms.subject) kept.row = registry::copy_row(state_, *kept.terms.subject);
  order.insert(insert(tables_.receipts, std::move(kept)));
  while (const auto key = order.surplus(state_.limits_.receipt_bytes_max))
    order.erase(erase(tables_.receipts, *key));
}

}  // namespace cluster
