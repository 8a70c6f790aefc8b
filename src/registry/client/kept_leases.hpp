// The leases that a registry renews, and the callers that wait for the loss of one. Used by members
// and by clients. This is a pure core: its owner sends the renewals and guards it with a mutex.
//
// A lease lives for its time to live, counted from when the last successful renewal was sent. It is
// lost when it has ended or could have ended, allowing for the maximum drift between this clock and
// others.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "cluster/registry.hpp"

namespace cluster::registry {

// The error of `lease_loss` for an unknown lease.
inline Error not_kept() { return {Errc::not_found, "this registry keeps no such lease"}; }

class KeptLeases {
 public:
  // Completions for the owner to call when it holds no mutex.
  using Losses = std::vector<std::pair<Promise<LeaseLoss>, Result<LeaseLoss>>>;
  // Leases to renew together. If the renewal is not answered within `interval`, the next one
  // follows.
  struct Renewal {
    std::vector<LeaseId> leases;
    Duration interval{};
  };

  explicit KeptLeases(std::int64_t clock_drift_permille) : drift_permille_(clock_drift_permille) {}

  // Starts keeping a lease. `sent_at` is when the command that granted it was sent.
  void keep(Time now, LeaseId, Duration ttl, Time sent_at);
  // Stops keeping a lease that its holder gave up or that has ended.
  void drop(LeaseId, bool has_ended, Losses&);
  template <class IsAlive>
  void drop_ended(IsAlive is_alive, Losses& losses) {
    for (LeaseId lease : leases()) {
      if (!is_alive(lease)) drop(lease, true, losses);
    }
  }
  void end_all(const Error& why, Losses&);

  // Completes the promise when the lease is lost. Returns false, and does nothing, if the lease is
  // not kept here.
  bool tell_loss(LeaseId, Promise<LeaseLoss>&);
  void lose_overdue(Time now, Losses&);

  Renewal due(Time now);
  void on_renewed(const std::vector<LeaseId>&, Time sent_at);

  bool holds(LeaseId lease) const { return kept_.contains(lease); }
  // Returns the time until which the lease certainly lives, or the clock's zero if it is not kept
  // here.
  Time sure_until(LeaseId) const;
  // When to call `due` and `lose_overdue` again.
  Time deadline() const { return std::min(next_renewal_, next_loss_); }

 private:
  struct Kept {
    Duration ttl;
    Time next;
    Time sure_until;
    std::vector<Promise<LeaseLoss>> asked;

    Duration interval() const { return ttl / 3; }
  };

  std::vector<LeaseId> leases() const;
  Time sure_after(Time sent_at, Duration ttl) const;
  static void tell(LeaseId, Kept&, bool has_ended, Losses&);

  const std::int64_t drift_permille_;
  std::map<LeaseId, Kept> kept_;
  Time next_renewal_ = time_never;  // The earliest renewal.
  Time next_loss_ = time_never;     // The earliest possible loss that somebody waits for.
};

}  // namespace cluster::registry
