#include "registry/client/kept_leases.hpp"

#include <algorithm>

namespace cluster::registry {

void KeptLeases::keep(Time now, LeaseId lease, Duration ttl, Time sent_at) {
  Kept& kept = kept_[lease];
  kept.ttl = ttl;
  kept.next = std::max(now, sent_at + kept.interval());
  kept.sure_until = sure_after(sent_at, ttl);
  next_renewal_ = std::min(next_renewal_, kept.next);
}

void KeptLeases::drop(LeaseId lease, bool has_ended, Losses& losses) {
  auto found = kept_.find(lease);
  if (found == kept_.end()) return;
  tell(lease, found->second, has_ended, losses);
  kept_.erase(found);
}

void KeptLeases::end_all(const Error& why, Losses& losses) {
  for (auto& [lease, kept] : std::exchange(kept_, {})) {
    for (Promise<LeaseLoss>& asked : kept.asked) losses.emplace_back(std::move(asked), why);
  }
}

bool KeptLeases::tell_loss(LeaseId lease, Promise<LeaseLoss>& promise) {
  auto found = kept_.find(lease);
  if (found == kept_.end()) return false;
  found->second.asked.push_back(std::move(promise));
  next_loss_ = std::min(next_loss_, found->second.sure_until);
  return true;
}

void KeptLeases::tell(LeaseId lease, Kept& kept, bool has_ended, Losses& losses) {
  for (Promise<LeaseLoss>& asked : std::exchange(kept.asked, {})) {
    losses.emplace_back(std::move(asked), LeaseLoss{lease, has_ended});
  }
}

void KeptLeases::lose_overdue(Time now, Losses& losses) {
  if (now < next_loss_) return;
  next_loss_ = time_never;
  for (auto& [lease, kept] : kept_) {
    if (kept.asked.empty()) continue;
    if (kept.sure_until <= now) {
      tell(lease, kept, false, losses);
    } else {
      next_loss_ = std::min(next_loss_, kept.sure_until);
    }
  }
}

KeptLeases::Renewal KeptLeases::due(Time now) {
  Renewal renewal;
  if (now < next_renewal_) return renewal;
  next_renewal_ = time_never;
  for (auto& [lease, kept] : kept_) {
    // Renew leases that are nearly due together with the due ones.
    if (kept.next <= now + kept.interval() / 4) {
      const bool is_first = renewal.leases.empty();
      renewal.interval = is_first ? kept.interval() : std::min(renewal.interval, kept.interval());
      renewal.leases.push_back(lease);
      kept.next = now + kept.interval();
    }
    next_renewal_ = std::min(next_renewal_, kept.next);
  }
  return renewal;
}

void KeptLeases::on_renewed(const std::vector<LeaseId>& renewed, Time sent_at) {
  for (LeaseId lease : renewed) {
    auto found = kept_.find(lease);
    if (found == kept_.end()) continue;
    Kept& kept = found->second;
    kept.sure_until = std::max(kept.sure_until, sure_after(sent_at, kept.ttl));
  }
}

Time KeptLeases::sure_until(LeaseId lease) const {
  auto found = kept_.find(lease);
  return found == kept_.end() ? Time{} : found->second.sure_until;
}

Time KeptLeases::sure_after(Time sent_at, Duration ttl) const {
  return sent_at + ttl - ttl * drift_permille_ / 1000;
}

std::vector<LeaseId> KeptLeases::leases() const {
  std::vector<LeaseId> all;
  for (const auto& [lease, kept] : kept_) all.push_back(lease);
  return all;
}

}  // namespace cluster::registry
