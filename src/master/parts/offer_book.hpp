// The outstanding offers: who holds which resources until the offer is accepted, declined or
// rescinded.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "api/model/agent_resources.hpp"
#include "cluster/allocator.hpp"
#include "cluster/types.hpp"

namespace cluster::master {

struct OutstandingOffer {
  OfferId id;
  Grant grant;
  Time made_at{};
  AgentResources reserves{};  // Parts of reservations, and volumes, beside the grant.

  Resources total() const {  // Without the volumes.
    Resources all = reserves.total();
    return all.compatible(grant.resources) ? all += grant.resources : grant.resources;
  }
};

class OfferBook {
 public:
  // Ids of different terms never overlap, so an offer of an earlier leader is unknown to this one.
  explicit OfferBook(std::uint64_t term) : next_((term << 32) + 1) {}

  OfferId add(Grant grant, Time now, AgentResources reserves = {});
  const OutstandingOffer* find(OfferId) const;
  std::optional<OutstandingOffer> take(OfferId);
  std::vector<OutstandingOffer> take_all_of(const AgentId&);
  std::vector<OutstandingOffer> take_all_of(const FrameworkId&);
  std::vector<OutstandingOffer> take_made_before(Time);

  // Calls `f` with each offer of the agent.
  template <class F>
  void each_of(const AgentId& agent, F f) const {
    const auto ids = by_agent_.find(agent);
    if (ids == by_agent_.end()) return;
    for (const OfferId id : ids->second) f(offers_.at(id));
  }

  std::size_t size() const { return offers_.size(); }
  std::size_t size_of(const FrameworkId&) const;
  const std::map<FrameworkId, std::uint64_t>& ports() const { return ports_; }  // Counts them.
  Time oldest() const;  // `time_never` if there are no offers.
  const std::map<OfferId, OutstandingOffer>& all() const { return offers_; }  // Oldest first.

 private:
  std::vector<OutstandingOffer> take_each(const std::set<OfferId>& ids);

  std::uint64_t next_;
  std::map<OfferId, OutstandingOffer> offers_;  // Ordered by time, because ids grow.
  std::map<AgentId, std::set<OfferId>> by_agent_;
  std::map<FrameworkId, std::set<OfferId>> by_framework_;
  std::map<FrameworkId, std::uint64_t> ports_;
};

}  // namespace cluster::master
