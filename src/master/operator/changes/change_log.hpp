// Remembers which rows of the cluster's state have changed, in order, so that readers of the
// stream of changes (changes.hpp) need to get only those. Pure.
//
// Every master keeps this list. A client that continues at a new leader names the log position
// up to which it has everything. Only the number of changes is limited: the rows themselves are
// read from the state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "master/parts/activity.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

using RoleName = Name<struct RoleTag>;
using ServiceName = Name<struct ServiceTag>;
// The key of a row. The tables of the stream have the order of these types.
using RowId = std::variant<AgentId, FrameworkId, RoleName, JobId, TaskKey, ServiceName>;

// The ids of the rows that one event changed; the others are empty.
struct StateChange {
  Position position;  // For changes that are not in the log: that of the last entry before.
  AgentId agent;
  TaskKey task;  // Without a task, this is a change of its framework.
  JobId job;
  RoleName role;  // With a job: that of the job, if it names one.
  ServiceName service{};
  // Other rows change too. A task was launched or has ended: those of its agent, framework, role
  // and job. An agent has another description: those of its tasks. A framework has left this role:
  // who may see its rows.
  bool is_wide = false;
};

class ChangeLog {
 public:
  explicit ChangeLog(std::size_t kept_max) : kept_max_(kept_max) {}

  // Forgets everything, because the state was not made from the last one by events.
  void restart(const ClusterState&, Position applied);
  // `state` includes the entry at this position, and no later one.
  void add(const ClusterState&, Position, const std::vector<ClusterEvent>&);
  void add(const master::LiveChange&);
  void add(const ServiceName&);  // Other numbers of its instances run or are ready.

  // The changes [first, end) are kept. Numbers begin at 1 and differ between masters.
  std::uint64_t first() const { return first_; }
  std::uint64_t end() const { return first_ + changes_.size(); }
  const StateChange& at(std::uint64_t number) const {
    return changes_[static_cast<std::size_t>(number - first_)];
  }
  // The position of the last entry.
  Position position() const { return last_; }
  // Returns the first change after this position; nothing if some of them are no longer kept.
  std::optional<std::uint64_t> first_after(Position) const;

 private:
  void add(const ClusterState&, const ClusterEvent&);
  // Remembers for whom an agent has reservations. Returns these roles and those from before.
  std::set<RoleName> note_reserved(const ClusterState&, const AgentId&);
  void add_framework(const ClusterState&, const FrameworkId&);
  void push(StateChange);

  const std::size_t kept_max_;
  std::deque<StateChange> changes_;
  std::uint64_t first_ = 1;
  Position complete_after_;  // All changes after this position are kept.
  Position last_;
  // The role of a framework may change, and then the row of the old one changes too.
  std::map<FrameworkId, RoleName> roles_;
  std::map<AgentId, std::set<RoleName>> reserved_;  // Agents with reservations.
};

}  // namespace cluster::operators
