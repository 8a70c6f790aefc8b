// Ends the tasks of a group together (LAUNCH_GROUP): if one fails or is killed, the leading master
// kills the others, even while their framework is away. Tasks that finish leave the others alone.
//
// Node thread only.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/commands.hpp"
#include "master/driver.hpp"
#include "master/replica/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

// The label that names a task's group. Tasks of a framework with the same one belong together.
inline constexpr const char* group_label = "mesos.task-group";

class TaskGroups {
 public:
  // Both must outlive it.
  TaskGroups(registry::RegistryDriver&, master::MasterDriver&);
  TaskGroups(const TaskGroups&) = delete;
  TaskGroups& operator=(const TaskGroups&) = delete;

 private:
  using Name = std::pair<FrameworkId, std::string>;
  struct Group {
    std::set<TaskId> tasks{};  // Have not ended.
    bool is_ending = false;
  };

  void start();
  void on_event(const ClusterEvent&);
  void add(const TaskRecord&);
  void kill(const FrameworkId&, const std::set<TaskId>&);

  registry::RegistryDriver& registry_;
  master::MasterDriver& master_;
  bool is_leading_ = false;
  std::map<Name, Group> groups_{};  // Empty unless this master leads.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
