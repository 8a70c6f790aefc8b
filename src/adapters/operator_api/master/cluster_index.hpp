// The rows of one view of the cluster, grouped as Mesos' answers list them: tasks by framework, and
// their numbers by agent.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <vector>

#include "adapters/operator_api/app_tasks.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/resource_messages.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"

namespace cluster::gateway {

inline constexpr std::size_t task_states = static_cast<std::size_t>(TaskState::dropped) + 1;
using TasksByState = std::array<std::uint32_t, task_states>;

struct TaskEntry {
  const TaskRecord* record = nullptr;
  const std::string* role = nullptr;   // The one whose resources it has.
  const TaskStatus* status = nullptr;  // The latest that is known.
  // Its earlier statuses, and the time of the latest.
  const std::vector<TaskDetails::Step>* steps = nullptr;
  TaskState state = TaskState::staging;  // That of `status`, or `killing` after a request to kill.
  const AppVersion* app = nullptr;       // Null: it is no instance of an app.
};

struct FrameworkEntry {
  const wire::FrameworkRow* row = nullptr;
  // Its other roles, which are frameworks of the cluster, too.
  std::vector<const wire::FrameworkRow*> further_roles{};
  std::vector<const master::OutstandingOffer*> offers{};
  std::vector<TaskEntry> tasks{};        // Until the framework has acknowledged their end.
  std::vector<TaskEntry> completed{};    // The latest first.
  TasksByState states{};                 // Counts both.
  std::vector<const AgentId*> agents{};  // They run its tasks.
};

struct AgentEntry {
  const wire::AgentRow* row = nullptr;
  Resources offered{};
  TasksByState states{};                         // Includes completed tasks.
  std::vector<const FrameworkId*> frameworks{};  // They have tasks on it.
};

// It has only the rows that the rights show. The view must outlive it.
class ClusterIndex {
 public:
  explicit ClusterIndex(const operators::View&,
                        registry::CallerRights = registry::CallerRights::everything());
  ClusterIndex(const ClusterIndex&) = delete;
  ClusterIndex& operator=(const ClusterIndex&) = delete;

  const operators::View& view() const { return view_; }
  const registry::CallerRights& rights() const { return rights_; }
  bool shows_values_of(const TaskRecord&) const;  // The caller has the right `exec` for it.
  // Both are sorted by id.
  const std::vector<FrameworkEntry>& frameworks() const { return frameworks_; }
  const std::vector<AgentEntry>& agents() const { return agents_; }
  const AgentEntry* find(const AgentId&) const;
  // Returns the role of a framework of the cluster; empty if it is unknown or hidden.
  const std::string& role_of(const FrameworkId&) const;

 private:
  // Finds the framework of Mesos to which one of the cluster belongs.
  FrameworkEntry* find(const FrameworkId&);
  void add_jobs_framework();
  void add_apps();
  void move_to_apps(const TaskEntry&);
  void add_tasks();
  void add_offers();
  void count(const TaskEntry&, FrameworkEntry&);

  const operators::View& view_;
  const registry::CallerRights rights_;
  const wire::AgentRows agent_rows_;
  wire::FrameworkRows framework_rows_;
  std::map<JobId, AppVersion> apps_;
  std::vector<FrameworkEntry> frameworks_;
  std::vector<AgentEntry> agents_;
};

}  // namespace cluster::gateway
