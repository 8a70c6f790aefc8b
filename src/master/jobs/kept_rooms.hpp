// Keeps the resources of a service's ended task for the task that follows it, in a restart or an
// update. They are held in the allocator, so they also count for frameworks and quotas. Instances
// with volumes have volume_reservations.hpp instead. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "master/effects.hpp"
#include "master/jobs/instances.hpp"
#include "master/jobs/room_maker.hpp"

namespace cluster::jobs {

// A service with all its versions, or else a job, and the number of the stage.
using RoomOwner = std::pair<std::string, std::size_t>;
RoomOwner room_owner_of(const JobSpec&, std::size_t stage);

struct KeptRoom {
  JobId job{};
  AgentId agent{};
  Resources wanted{};
  Account account{};
  Importance importance{};
  Time until{};
  Resources held{};
};

class KeptRooms {
 public:
  static constexpr std::chrono::minutes time_max{2};

  // All must outlive this object.
  KeptRooms(const ClusterState& state, const JobInstances& instances, const RoomMaker& room_maker)
      : state_(state), instances_(instances), room_maker_(room_maker) {}

  void on(const ClusterEvent&, Time now);
  void on_changed(const JobId&);
  // The first call finds the tasks that have ended under earlier leaders.
  void load(master::Timestamp);
  // Call it before each round. `agents`: their free resources have changed since the last call.
  void update(Time now, Allocator&, std::set<AgentId> agents);
  bool empty() const { return rooms_.empty(); }
  bool is_due() const { return !changed_.empty(); }
  Time deadline() const { return timers_.empty() ? time_never : timers_.begin()->first; }

  // Returns an owner whose instances may have got a chance to start, and forgets that.
  std::optional<RoomOwner> take_next();
  std::vector<JobQueueKey> jobs_of(const RoomOwner&) const;
  // Frees the owner's rooms for an attempt. `restore` must follow, with those that were not used.
  std::vector<KeptRoom> release(const RoomOwner&, Allocator&);
  void restore(const RoomOwner&, std::vector<KeptRoom>, Time now, Allocator&);
  // Gives the matching rooms up, and returns their agents.
  std::set<AgentId> give_up(const std::function<bool(const KeptRoom&)>&, Allocator&);

  Resources held_for(const RoomOwner&, const AgentId&) const;
  // Returns a clause for the reason of a task that would fit into kept room, or an empty text.
  std::string explain(const JobSpec&, std::size_t stage, const Rooms&) const;

 private:
  void add(const TaskRecord&, Time until);
  void insert(const RoomOwner&, KeptRoom);
  std::size_t count_missing(const RoomOwner&) const;
  void hold(KeptRoom&, Allocator&) const;

  const ClusterState& state_;
  const JobInstances& instances_;
  const RoomMaker& room_maker_;
  std::map<RoomOwner, std::vector<KeptRoom>> rooms_;  // The oldest first. No list is empty.
  std::map<AgentId, std::set<RoomOwner>> by_agent_;
  std::set<std::pair<Time, RoomOwner>> timers_;
  std::set<RoomOwner> changed_;
  std::set<RoomOwner> untried_;
  bool is_loaded_ = false;
};

}  // namespace cluster::jobs
