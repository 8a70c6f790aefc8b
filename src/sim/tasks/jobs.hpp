// Jobs of a simulated cluster: a batch that must succeed, a service that runs until it is stopped,
// and perhaps a batch with conditions, which operators hold, throttle, correct and retry. They are
// submitted and stopped like an operator's tool does it, again and again until the state shows the
// effect.
//
// If they share the cluster, each has a role, a quota and a class, and a large best-effort batch
// uses whatever they leave.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "sim/tasks/cluster.hpp"
#include "sim/workload.hpp"

namespace cluster::sim {

// The tasks of the service have ids that begin with this, and those of the batch with conditions.
inline constexpr const char* service_id = "service";
inline constexpr const char* pipeline_id = "pipeline";

class TaskJobs final : public Workload {
 public:
  // `pipeline` has the id `pipeline_id`.
  TaskJobs(World& world, TaskCluster& cluster, bool is_sharing, std::optional<JobSpec> pipeline)
      : world_(world), cluster_(cluster), is_sharing_(is_sharing), pipeline_(std::move(pipeline)) {
    act();
  }

  void stop() override { is_stopped_ = true; }
  bool is_settled() override { return check().empty(); }
  std::string check() override;
  std::size_t operations() const override { return proposals_; }
  std::size_t retries() const { return retries_; }

 private:
  void act();
  void act_on(const ClusterState&, WallTime now);
  void act_on_pipeline(const ClusterState&, WallTime now);
  void change_pace(const JobRecord&);
  void propose(ClusterCommand);

  World& world_;
  TaskCluster& cluster_;
  const bool is_sharing_;
  const std::optional<JobSpec> pipeline_;
  bool is_stopped_ = false;
  std::size_t proposals_ = 0;
  std::size_t retries_ = 0;
};

}  // namespace cluster::sim
