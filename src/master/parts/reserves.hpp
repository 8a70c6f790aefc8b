// Offers what is reserved on agents to frameworks of the role, and of the roles within it. The
// allocator divides everything else.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "master/parts/parts.hpp"
#include "master/reserved_use.hpp"

namespace cluster::master {

class Reserves {
 public:
  explicit Reserves(const Parts& parts) : parts_(parts), use_(parts.allocator) {}

  // These are for frameworks that take reserved resources, while they are subscribed.
  void add(const FrameworkId&, const std::string& role);
  void remove(const FrameworkId&);
  void suppress(const FrameworkId&);
  void revive(const FrameworkId&);  // Also drops its refusals.

  // The allocator has got the agent, or has got it anew.
  void on_added(const AgentId&);
  void on_removed(const AgentId&);
  void set_active(const AgentId&, bool is_active);
  // Must be called when the agent's reservations or volumes, or the use of them, may have changed.
  // Returns true if less or more is reserved and unused than before.
  bool on_changed(const AgentId&);

  // A framework gets all that is free of a role's reservations on an agent.
  struct Lot {
    FrameworkId framework;
    AgentId agent;
    AgentResources resources;
  };
  // These frameworks get unreserved resources of these agents now. Such an offer is larger than any
  // lot that they have refused, and a task may need both.
  using Offered = std::set<std::pair<FrameworkId, AgentId>>;
  std::vector<Lot> allocate(Time now, const Offered&);
  // Until then, the framework is not offered a part of `returned`.
  void refuse(const FrameworkId&, const AgentId&, AgentResources returned, Time until);
  Time deadline() const { return next_end_; }  // When the next refusal ends.

  const ReservedUse& use() const { return use_; }
  ReservedUse& use() { return use_; }

 private:
  struct Framework {
    std::string role;
    bool is_suppressed = false;
    std::uint64_t lots = 0;  // Number of lots that it got so far.
  };
  struct Refusal {
    FrameworkId framework;
    AgentResources returned;
    Time until{};
  };

  AgentResources find_free(const AgentRecord&) const;
  // Returns false if tasks still use a part of what the agent has reserved since they began.
  bool has_room(const AgentRecord&, const AgentResources& unused) const;
  // Returns who gets it; none if nobody wants it.
  FrameworkId choose(const std::string& role, const AgentId&, const AgentResources&,
                     const Offered&);
  void end_refusals(Time now);
  void drop_refusals(const FrameworkId&);
  void look_at_all();

  const Parts& parts_;
  ReservedUse use_;
  std::map<FrameworkId, Framework> frameworks_;
  std::set<AgentId> changed_;  // They may have something to offer.
  std::map<AgentId, std::vector<Refusal>> refusals_;
  Time next_end_ = time_never;
};

}  // namespace cluster::master
