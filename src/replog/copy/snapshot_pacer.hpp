// Makes the transfers of snapshot files obey the host's budget, by delaying their requests and
// their pieces. Each transfer has only one of those open. Node thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "replog/copy/transfer_budget.hpp"

namespace cluster::replog {

class SnapshotPacer {
 public:
  explicit SnapshotPacer(TransferBudget& budget) : budget_(budget) {}

  // Calls `step` now and returns true, or later unless the peer's next step replaces it.
  bool pass(NodeId peer, std::uint64_t snapshot, Callback step) {
    Transfer& transfer = transfers_[peer];
    if (!transfer.ticket || (transfer.snapshot != snapshot && transfer.ticket->has_place())) {
      transfer.ticket =
          std::make_unique<TransferBudget::Ticket>(budget_, [&transfer] { run(transfer); });
    }
    transfer.snapshot = snapshot;
    transfer.step = std::move(step);
    return run(transfer);
  }
  void charge(NodeId peer, std::size_t bytes) {
    if (const auto at = transfers_.find(peer); at != transfers_.end())
      at->second.ticket->charge(bytes);
  }
  void end(NodeId peer) { transfers_.erase(peer); }

 private:
  struct Transfer {
    std::uint64_t snapshot = 0;
    std::unique_ptr<TransferBudget::Ticket> ticket;
    Callback step;
  };

  static bool run(Transfer& transfer) {
    if (!transfer.step || !transfer.ticket->may_move()) return false;
    std::exchange(transfer.step, {})();
    return true;
  }

  TransferBudget& budget_;
  std::map<NodeId, Transfer> transfers_;
};

}  // namespace cluster::replog
