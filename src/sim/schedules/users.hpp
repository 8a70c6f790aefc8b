// Operators who create, change, pause and remove schedules, and begin, stop and retry runs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "master/controllers/schedules/changes.hpp"
#include "sim/coverage.hpp"
#include "sim/schedules/checker.hpp"
#include "sim/tasks/cluster.hpp"

namespace cluster::sim {

class ScheduleUsers {
 public:
  // With a larger `rarity` they change less.
  ScheduleUsers(World&, TaskCluster&, ScheduleChecker&, Coverage&, std::uint64_t rarity);

  void stop() { is_stopped_ = true; }  // From now on, all schedules exist, and none is paused.
  void remove() { is_removing_ = true; }
  // Returns when the next run is due.
  std::optional<WallTime> next_due(const ClusterState&, WallTime after) const;
  std::size_t operations() const { return operations_; }

 private:
  void act();
  void act_on(const ClusterState&, const std::string& name, WallTime now);
  void deploy(const DocumentRecord*, const std::string& name, const ScheduleRecord* known,
              WallTime now);
  void change(const ClusterState&, const DocumentRecord&, const ScheduleRecord&,
              wire::ScheduleAction, WallTime now);
  void change_run(const ClusterState&, const ScheduleRecord&, WallTime now);
  void save(const DocumentRecord*, Result<schedules::ChangedSchedule>, WallTime now);
  void propose(ClusterCommand);

  World& world_;
  TaskCluster& cluster_;
  ScheduleChecker& checker_;
  Coverage& coverage_;
  const std::uint64_t rarity_;
  bool is_stopped_ = false;
  bool is_removing_ = false;
  std::size_t operations_ = 0;
};

}  // namespace cluster::sim
