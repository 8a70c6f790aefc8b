// Decides who gets which resources: weighted dominant-resource fairness over a tree of roles and
// the frameworks in them, within the guarantees and limits of the roles.
//
// There are two ways to get resources. `allocate` offers them to frameworks, which use them or
// return them. `claim` takes them at once for a task whose needs are known. Both obey the same
// shares, guarantees and limits.
//
// The allocator has no network, clock or threads: the caller reports changes and the time, and
// collects the offers. Its cost depends on what changed, not on the size of the cluster. It is
// deterministic: the same calls give the same offers. Only one thread may use it at a time. Unknown
// ids are ignored everywhere, because a recovery and a removal may arrive in either order.
// `recover` never takes back more than an owner holds.
//
// Algorithm: Ghodsi et al., "Dominant Resource Fairness", NSDI 2011; weights as in its section 3.
// The role `eng/search` lies within `eng`. Shares are compared from the top: among the roles that
// lie directly within the same role and its own frameworks, which count as one, and then among
// these. Ties go to the one that was offered resources least often, then to the older one.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/metrics.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster {

// One agent's free resources, given to one framework to use or return.
struct Grant {
  FrameworkId framework;
  AgentId agent;
  Resources resources;

  friend bool operator==(const Grant&, const Grant&) = default;
};

// Says what a role is sure to get and the most that it may have, each with the roles within it.
struct RoleQuota {
  // Kept for the role. Only tasks that can be evicted use it meanwhile.
  std::map<std::string, Scalar> guarantee{};
  std::map<std::string, Scalar> limit{};  // A resource that is not listed has no limit.

  friend bool operator==(const RoleQuota&, const RoleQuota&) = default;
};

// Says what a framework can use of one agent, so that it does not hold the whole agent while it
// decides.
struct OfferSize {
  Resources least{};  // An offer has at least this. Empty: anything is of use.
  // An offer has only the part of the agent that is also listed here: "cpus:2;mem:1024" gives no
  // ports. Empty: everything.
  Resources most{};

  friend bool operator==(const OfferSize&, const OfferSize&) = default;
};

// On whose account a framework holds resources.
struct Account {
  std::string role{};           // Empty: the framework's own role.
  bool is_evictable = false;    // The task can be ended when somebody else needs the room.
  bool is_best_effort = false;  // It may also use reclaimed capacity: see `Allocator::set_idle`.

  friend bool operator==(const Account&, const Account&) = default;
};

// Resources of one agent that a framework wants for a task.
struct Claim {
  FrameworkId framework;
  AgentId agent;
  Resources resources;
  Account account{};
};

// Why a claim is refused at present.
struct ClaimRefusal {
  bool is_of_agent = false;  // True: another agent may have room. False: the role gets no more.
  std::string why{};         // "role eng would exceed its limit of 40 cpus"
};

// Says what a role uses, together with the roles within it.
struct RoleUse {
  std::string role;
  Resources used;    // Scalars only.
  double share = 0;  // The dominant share, 0 to 1, unweighted.
};

// Says what a task costs other requests for GPUs if it gets some of an agent's resources. Among the
// agents with room for a task, the one with the lowest cost keeps whole GPUs and whole machines
// free for large requests. On an agent without GPUs, a task costs nothing.
struct GpuCost {
  // So many GPUs fewer are free in groups of 1, of 2, of 4, of 8 and so on, all added.
  std::int64_t groups = 0;
  // The resources that are free now. Agents that are almost full are filled first.
  Scalar gpus{};
  Scalar cpus{};

  friend auto operator<=>(const GpuCost&, const GpuCost&) = default;
};
GpuCost gpu_cost(const Resources& total, const Resources& free, const Resources& taken);

// Describes the tasks of an agent that are not best-effort. Only `cpus` and `mem` count.
struct IdleEstimate {
  Resources reserved{};  // They held this when they were measured.
  Resources idle{};      // The part of it that they are not expected to use.
};

// Describes the best-effort tasks of an agent that has reclaimed capacity.
struct BestEffortRoom {
  Resources free{};      // More of them can claim this.
  Resources reserved{};  // Other tasks would gain this if they all ended.
};

struct AllocatorOptions {
  // An offer is made only if it reaches this amount in at least one resource. Empty: anything is
  // offered.
  Resources offer_min{};
};

class Allocator {
 public:
  explicit Allocator(AllocatorOptions options = {});
  Allocator(Allocator&&) noexcept;
  ~Allocator();

  // Roles need no registration; a role's weight is 1 until it is set. A weight that is not a number
  // above 0 is ignored.
  void set_weight(const std::string& role, double weight);
  void set_quota(const std::string& role, RoleQuota);

  // Adds an agent, or replaces a known one. `used` lists what tasks hold already, by framework.
  // After a failover those frameworks may still be unknown.
  struct Usage {
    FrameworkId framework;
    Resources resources;
    std::uint32_t times = 1;  // Number of tasks that hold these same resources.
    Account account{};
  };
  void add_agent(const AgentId&, const Resources& total, const std::vector<Usage>& used = {});
  void remove_agent(const AgentId&);
  void set_agent_active(const AgentId&, bool active);  // An inactive agent is not offered.

  // Lets best-effort claims use what other tasks hold but leave idle. They use it before free
  // capacity, and it counts for their quotas. If the estimate falls, they keep it without reducing
  // what is available to others, so the agent must evict them when necessary. None: reclaims
  // nothing.
  void set_idle(const AgentId&, const std::optional<IdleEstimate>&);
  Resources reclaimed(const AgentId&) const;  // The part of best-effort tasks that others hold too.
  // None: they can claim what is `available`, like other tasks.
  std::optional<BestEffortRoom> best_effort_room(const AgentId&) const;
  bool has_best_effort() const;  // True if a best-effort task holds resources anywhere.

  // Adds a framework, or moves a known one to the role. An inactive framework keeps what it holds,
  // gets no offers and loses its filters.
  void add_framework(const FrameworkId&, const std::string& role);
  // Its resources stay in use until they are returned by `recover`.
  void remove_framework(const FrameworkId&);
  void set_framework_active(const FrameworkId&, bool active);
  void suppress(const FrameworkId&);  // Makes no offers to it until `revive`.
  void revive(const FrameworkId&);    // Makes offers again and drops its filters.

  // With a most, a framework is offered the next part of an agent only after `recover` was called
  // for the last one, even if nothing is left of it. Call this after `add_framework`.
  void set_offer_size(const FrameworkId&, const OfferSize&);

  // Returns unused resources of a grant (its offer was declined, rescinded or only partly used) or
  // the resources of an ended task. Until `refuse_until`, the framework is not offered that agent
  // again unless the agent has more free than `returned`.
  void recover(const FrameworkId&, const AgentId&, const Resources& returned,
               Time refuse_until = Time::min(), const Account& = {});

  // Records resources that a framework holds without a grant or claim (a task learned from an
  // agent).
  void charge(const FrameworkId&, const AgentId&, const Resources&, const Account& = {});

  // Takes resources at once. The framework needs no offers for that, and may be suppressed. Returns
  // why it gets nothing: too little is free, a guarantee or a limit is in the way, or a framework
  // that is to be offered this agent comes first. `allocate` offers all that is free, so claim what
  // waits before each call of it.
  std::optional<ClaimRefusal> claim(const Claim&);
  std::optional<ClaimRefusal> refusal_of(const Claim&) const;

  // Returns the agents on which more or less can be claimed than at the last call, with what is
  // free there. Nothing is free on an inactive agent. The first call returns all agents.
  struct Room {
    AgentId agent;
    Resources free;
  };
  std::vector<Room> take_changed_rooms();
  // Returns the roles whose quota, or whose use under a quota, has changed since the last call. A
  // claim that exceeded a limit can succeed only after its role, or one around it, was returned.
  // The first call begins the tracking, and returns none.
  std::vector<std::string> take_changed_quotas();
  // True: makes no offers of the agent, because tasks are ended there to make room for a claim.
  void set_kept(const AgentId&, bool is_kept);
  // Offers the agent only to frameworks of this role and of those within it. Empty: to nobody.
  // None: to everybody, as in the beginning. It does not concern claims.
  void set_offered_to(const AgentId&, const std::optional<std::string>& role);

  // These two decide about evictions. Guarantees that cover both roles do not count, and neither do
  // resources that a guarantee does not list.
  // True if `role` has not all that it is guaranteed, and `more` is a part of the rest.
  bool is_guaranteed(const std::string& role, const Resources& more,
                     const std::string& against) const;
  // True if `role` keeps what it is guaranteed when it gives up `less` for the role `to`.
  bool can_spare(const std::string& role, const Resources& less, const std::string& to) const;
  // True if the role gets resources before the other one, by their shares.
  bool goes_before(const std::string& role, const std::string& other) const;

  // Returns all grants that are due now. They count towards the frameworks' shares at once.
  std::vector<Grant> allocate(Time now);

  // Returns when the next filter ends, or `time_never`. Call `allocate` then.
  Time deadline() const;

  // Says why the last `allocate` offered nothing to the framework.
  std::string explain(const FrameworkId&) const;

  double dominant_share(const FrameworkId&) const;  // 0 to 1, unweighted.
  Resources available(const AgentId&) const;        // Neither granted nor in use.
  Resources allocated(const FrameworkId&) const;    // Held in all roles, summed over all agents.
  std::vector<RoleUse> role_uses() const;  // Roles that use something, or have a weight or a quota.
  // These count the elements of the ranges `ports`: those of all agents, and those that are granted
  // to or used by a role and the roles within it. The allocator's own quotas bound only scalars.
  std::uint64_t total_ports() const;
  std::uint64_t ports_of(const std::string& role) const;
  std::uint64_t ports_of(const std::string& role, const AgentId&) const;
  Metrics metrics() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster
