// Admits work within the share of its team, and counts it for as long as the state does not show
// it: open requests, and objects that are being committed.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "cluster/result.hpp"
#include "master/state/shared_limits.hpp"

namespace cluster::registry {

// A part of a share. Any thread may release or destroy it, also after the ledger's end.
class HeldShare {
 public:
  using Counter = std::shared_ptr<std::atomic<std::int64_t>>;

  HeldShare(Counter own, Counter total, std::int64_t amount);
  HeldShare(const HeldShare&) = delete;
  HeldShare& operator=(const HeldShare&) = delete;
  ~HeldShare() { release(); }

  void release();  // Only the first call has an effect.

 private:
  const Counter own_;
  const Counter total_;
  std::atomic<std::int64_t> amount_;
};
using ShareHold = std::shared_ptr<HeldShare>;
using ShareHolds = std::vector<ShareHold>;

struct ShareClaim {
  SharedLimit limit = SharedLimit::requests;
  ShareOwner owner{};
  std::int64_t amount = 1;
  std::string place{};  // The agent or API, if each has the whole limit.
  bool is_wait =
      false;       // It leaves a tenth of the share, so that the team can still stop its work.
  WallTime now{};  // Only tokens need it.
};

// Used only on the thread that owns the state.
class ShareLedger {
 public:
  // Fails if the claim exceeds its owner's share, or reaches into the administrators' reserve. The
  // caller checks the limit itself.
  Result<ShareHold> take(const ClusterState&, const ShareClaim&);

  // Both return the largest amount at any one place.
  std::int64_t held(SharedLimit) const;
  std::map<ShareOwner, std::int64_t> held_by_owner(SharedLimit) const;

 private:
  // A key without an owner has the sum of all.
  using Key = std::tuple<SharedLimit, std::optional<ShareOwner>, std::string>;

  HeldShare::Counter counter_of(const Key&);

  std::map<Key, HeldShare::Counter> counters_;
  std::size_t sweep_at_ = 0;
};

}  // namespace cluster::registry
