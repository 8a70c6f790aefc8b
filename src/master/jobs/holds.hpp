// Agents that are held for somebody: for a role that has reserved them (bookings.hpp), for the
// first gang or job with a class that waits (backfill.cpp), and for classes of jobs that smaller
// tasks overtake (gathering.cpp). Other tasks start there only if they end in time or give way.
// Pure.
//
// A new leader chooses again for the jobs that wait.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/rules/job_names.hpp"
#include "cluster/allocator.hpp"
#include "master/jobs/bookings/bookings.hpp"
#include "master/jobs/waiting_jobs.hpp"

namespace cluster::jobs {

// Where and when the tasks of a stage can start that wait for room.
struct AwaitedRoom {
  StageKey stage{};
  std::set<AgentId> agents{};
  std::optional<WallTime> start{};  // None: some tasks there have no known end.
  std::string last_task{};          // Its end makes the room complete.
  AgentId last_agent{};

  friend bool operator==(const AwaitedRoom&, const AwaitedRoom&) = default;
};

// The room that is being gathered for a class of jobs.
struct GatheredRoom {
  AwaitedRoom room{};  // It has no agents if only a limit of the role is in the way.
  Resources need{};    // Others leave this much of the role's limits.
  WallTime since{};
  Time review_at{};
  bool is_used = false;              // A task of the class has started since the search.
  std::set<std::string> yielding{};  // The roles whose tasks it waits for.
  std::set<AgentId> spares{};        // These are among `room.agents`.
  std::set<StageKey> exempt{};
};

class Holds {
 public:
  // `state` must outlive this object, and is read at every call.
  explicit Holds(const ClusterState& state);

  // Returns true if waiting tasks may find other places now.
  bool on(const ClusterEvent&);
  // Holds this room instead of the one before. Returns the same.
  bool await(std::optional<AwaitedRoom>);
  const std::optional<AwaitedRoom>& awaited() const { return awaited_; }

  // Sets or ends the hold of a class. Returns true if it had one.
  bool gather(const JobClass&, std::optional<GatheredRoom>);
  const std::map<JobClass, GatheredRoom>& gathered() const { return gathered_; }
  bool may_gather(const JobClass&, std::size_t classes_max) const;
  void on_launch(const JobClass&, Time now);
  // True if the agent is held for another class that does not rank lower.
  bool is_gathered_before(const AgentId&, const JobClass&) const;
  // Returns the class whose hold keeps the stage from the agent, or null. `allows` ignores these.
  const JobClass* find_gathered(const AgentId&, const StageKey&, WallTime now) const;
  // True if another task of the stage would leave too little of a limit for such a class.
  bool keeps_limit_from(const StageKey&, const Allocator&) const;
  const AwaitedRoom* room_of(const StageKey&) const;  // Null: no agent is held for it.

  // Lets the stage use held room while its role's guarantee covers `need`, or its share comes
  // first. Call it before each placement. Returns true if that changes where the stage may start.
  bool review_exemptions(const StageKey&, const Resources& need, const Allocator&);

  bool has_bookings() const { return !bookings_.empty(); }
  // True if no agent is held for anybody.
  bool empty() const { return bookings_.empty() && !awaited_ && gathered_.empty(); }
  // True if nothing keeps tasks of the stage from starting on the agent now.
  bool allows(const AgentId&, const StageKey&, WallTime now) const;
  // Says for people what does; empty if nothing does: "it is reserved for training".
  std::string against(const AgentId&, const StageKey&, WallTime now) const;
  // True if the agent is reserved for the stage's role at present.
  bool is_own(const AgentId& agent, const StageSpec& stage) const {
    return !bookings_.empty() && bookings_.is_own(agent, role_of(stage));
  }

  // True if `limit_offers` has to be called before the next offers.
  bool is_due() const { return is_due_; }
  // Keeps these agents from frameworks. Returns those of which offers have to be taken back.
  std::vector<AgentId> limit_offers(Allocator&);

 private:
  bool yields_to(const AwaitedRoom&, const StageKey&) const;
  bool is_in_the_way(const AwaitedRoom&, const StageKey&, WallTime now) const;

  const ClusterState& state_;
  Bookings bookings_;
  std::optional<AwaitedRoom> awaited_;
  std::map<JobClass, GatheredRoom> gathered_;
  std::map<AgentId, std::string> limits_;  // As the allocator knows them.
  std::set<StageKey> guaranteed_;
  bool is_due_ = false;
};

}  // namespace cluster::jobs
