// Recognizes repeated changes at the leader (ADR 0030 and 0063). Those that were applied have a
// receipt in the state's table or in the audit trail. Those that are being committed are known
// here, because a term begins only after all earlier entries are applied. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/wire/receipt_messages.hpp"
#include "master/operator/request.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

class Receipts {
 public:
  explicit Receipts(const ClusterState& state) : state_(state) {}

  // Returns true if the key is known. Then `reply` gets the first response, now or later.
  bool replay(const Request&, const Caller& caller, const Reply& reply);
  // Notes a new change. The result also responds to its repetitions; call it on the node thread.
  Reply begin(const Request&, const ChangeReceipt&, const std::optional<ReceiptTerms>&,
              const Reply& reply);
  wire::AdminBody look_up(const wire::GetReceipt&, const Caller& caller);

 private:
  struct OpenChange {
    ReceiptRecord receipt{};
    std::vector<Reply> replies{};
  };
  using OpenChanges = std::map<std::uint64_t, OpenChange>;

  std::optional<ReceiptRecord> find_applied(std::uint64_t key);
  void index_new_rows();

  const ClusterState& state_;
  // Has the receipts of the audit trail with their positions, by their keys.
  std::map<std::uint64_t, std::pair<ChangeReceipt, std::uint64_t>> applied_;
  std::uint64_t indexed_ = 0;  // The position of the last row in `applied_`.
  // The results of proposals may outlive this object.
  const std::shared_ptr<OpenChanges> open_ = std::make_shared<OpenChanges>();
};

}  // namespace cluster::operators
