// Agents that are held for somebody: for a role that has reserved them (bookings.hpp), and for a
// large job that waits (backfill). Other tasks start there only if they end in time or give way.
// Pure.
//
// Only what waits first is held for. A new leader chooses again.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/rules/job_names.hpp"
#include "cluster/allocator.hpp"
#include "master/jobs/bookings/bookings.hpp"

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

class Holds {
 public:
  // `state` must outlive this object, and is read at every call.
  explicit Holds(const ClusterState& state);

  // Returns true if waiting tasks may find other places now.
  bool on(const ClusterEvent&);
  // Holds this room instead of the one before. Returns the same.
  bool await(std::optional<AwaitedRoom>);
  const std::optional<AwaitedRoom>& awaited() const { return awaited_; }

  // Lets the stage use awaited room while its role's guarantee covers `need`. Call it before each
  // placement. Returns true if that changes the result of `allows`.
  bool review_guarantee(const StageKey&, const Resources& need, const Allocator&);

  bool has_bookings() const { return !bookings_.empty(); }
  // True if no agent is held for anybody.
  bool empty() const { return bookings_.empty() && !awaited_; }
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
  bool is_in_the_way(const StageKey&, const JobRecord&, WallTime now) const;

  const ClusterState& state_;
  Bookings bookings_;
  std::optional<AwaitedRoom> awaited_;
  std::map<AgentId, std::string> limits_;  // As the allocator knows them.
  std::set<StageKey> guaranteed_;
  bool is_due_ = false;
};

}  // namespace cluster::jobs
