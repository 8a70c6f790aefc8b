// Keeps the resources of a service's ended task for the task that follows it, in a restart or an
// update. They are held in the allocator, so they also count for frameworks and quotas. Instances
// with volumes have volume_reservations.hpp instead. Pure.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "master/effects.hpp"
#include "master/jobs/inventory.hpp"

namespace cluster::jobs {

// Names a service with all its versions, or else a job, and the number of the stage.
Holder restart_holder_of(const JobSpec&, std::size_t stage);

class KeptRooms {
 public:
  static constexpr std::chrono::minutes time_max{2};

  explicit KeptRooms(Inventory& inventory)
      : state_(inventory.state),
        instances_(inventory.instances),
        free_(inventory.rooms),
        ledger_(inventory.ledger) {}

  void on(const ClusterEvent&, Time now);
  void on_changed(const JobId&);
  // The first call finds the tasks that have ended under earlier leaders.
  void load(master::Timestamp);
  // Call it before each round. `agents`: their free resources have changed since the last call.
  void update(Time now, Allocator&, std::set<AgentId> agents);
  bool empty() const { return !ledger_.has(HoldKind::restart); }
  bool is_due() const { return !changed_.empty(); }
  Time deadline() const { return timers_.empty() ? time_never : timers_.begin()->first; }

  // Returns an owner whose instances may have got a chance to start, and forgets that.
  std::optional<Holder> take_next();
  std::vector<JobQueueKey> jobs_of(const Holder&) const;
  // Frees the owner's rooms for an attempt. `restore` must follow, with those that were not used.
  Ledger::Rows release(const Holder&, Allocator&);
  void restore(const Holder&, Ledger::Rows, Time now, Allocator&);
  // Gives the matching rooms up, and returns their agents.
  std::set<AgentId> give_up(const std::function<bool(const Hold&)>&, Allocator&);

  Resources held_for(const Holder&, const AgentId&) const;
  // Returns a clause for the reason of a task that would fit into kept room, or an empty text.
  std::string explain(const JobSpec&, std::size_t stage) const;

 private:
  void add(const TaskRecord&, Time until);
  Hold& insert(Hold);
  std::size_t count_missing(const Holder&) const;
  void hold(Hold&, Allocator&) const;

  const ClusterState& state_;
  const JobInstances& instances_;
  const Rooms& free_;
  Ledger& ledger_;  // An owner's oldest row comes first.
  std::set<std::pair<Time, Holder>> timers_;
  std::set<Holder> changed_;
  std::set<Holder> untried_;
  bool is_loaded_ = false;
};

}  // namespace cluster::jobs
