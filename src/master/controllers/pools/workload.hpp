// Finds out what depends on an agent: tasks, volumes, outputs and images. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/model/service.hpp"
#include "api/model/service_volumes.hpp"
#include "cluster/client/pools.hpp"
#include "master/jobs/evacuations.hpp"
#include "master/live_view.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::pools {

// Each text is a sentence about "it", the agent, and names one example. Empty: there is none.
struct AgentLoad {
  std::string data{};                      // This would be lost with the machine.
  std::string immovable{};                 // This is data that a drain does not move.
  std::string outputs{};                   // Files of a job that have no other place.
  std::string moving_files{};              // Files of a job that a drain moves.
  std::string pinned{};                    // A task that a drain would interrupt, or a reservation.
  std::string finishing{};                 // A task that ends by itself.
  std::vector<const TaskRecord*> tasks{};  // Instances that run on every agent are left out.
  std::set<std::string> host_paths{};      // Present or recent tasks could write to these.
  bool mounts_volumes = false;  // A task has a volume on its disk, which may not be reported yet.
};

class Workload {
 public:
  // The first two must outlive this object, and must not change.
  // The history is read only here, because a copy of the state has none.
  Workload(const ClusterState&, const master::LiveView&, const TaskHistory& = {});

  void expect(const JobSpec&);  // New machines also have to support this job.

  const ClusterState& state() const { return state_; }
  const master::LiveView& live() const { return live_; }
  bool is_connected(const AgentRecord*) const;  // False for null.
  const std::vector<AgentFeature>& features_of(const AgentId&) const;
  std::string blocking_problem(const AgentId&) const;
  bool is_reserved(const AgentId& agent) const { return booked_.contains(agent); }

  AgentLoad load_of(const AgentRecord&, const PoolSpec&) const;

  const ServiceRecord* find_service(const std::string& name) const;
  const std::vector<ServiceVolumes>& volumes() const { return volumes_; }
  // True if the volume is that of a wanted instance of an ordered service.
  bool can_move(const std::string& service, const VolumeHome&) const;
  const jobs::Evacuations& evacuations() const { return evacuations_; }
  // Each of these jobs stands in for volumes and tasks that wait to move to one agent together.
  const std::map<JobId, jobs::SetDemand>& moving_sets() const { return moving_sets_; }
  const JobSpec* find_job(const JobId&) const;  // It also finds those of `moving_sets`.
  const std::vector<const JobSpec*>& jobs_that_keep_apart() const { return apart_; }
  bool runs_everywhere(const JobSpec&) const;
  // Returns what services with `every_agent` would use of this agent.
  Resources overhead_on(const AgentRecord&) const;
  // Returns the features of a machine that supports all active jobs.
  std::vector<std::string> needed_features() const { return {needs_.begin(), needs_.end()}; }
  bool uses_built_images() const { return uses_built_images_; }
  bool uses_task_network() const { return uses_task_network_; }

 private:
  void read_documents();
  void read_job(const JobRecord&);
  void read_evacuations();
  void read_host_paths(const TaskHistory&);
  void add_volumes(const AgentRecord&, AgentLoad&) const;
  void add_job_files(const AgentRecord&, const PoolSpec&, AgentLoad&) const;
  void add_task(const TaskRecord&, const PoolSpec&, AgentLoad&) const;

  const ClusterState& state_;
  const master::LiveView& live_;
  std::map<std::string, ServiceRecord> services_;
  std::vector<ServiceVolumes> volumes_;
  const jobs::Evacuations evacuations_{state_};
  std::map<JobId, jobs::SetDemand> moving_sets_;
  std::set<AgentId> set_targets_;
  std::vector<const JobSpec*> apart_;
  std::map<AgentId, std::set<std::string>> homes_;
  std::map<std::string, bool> stays_;  // True: only services with `every_agent` mount the volume.
  std::map<AgentId, const JobRecord*> outputs_;  // The job that needs them the longest.
  std::map<AgentId, const JobRecord*>
      only_outputs_;  // The same for those that nobody has downloaded.
  std::map<AgentId, const JobRecord*> failure_logs_;
  std::map<AgentId, std::set<std::string>> host_paths_;
  std::set<AgentId> launching_;
  std::set<AgentId> receiving_;
  std::set<AgentId> booked_;
  std::set<std::string> needs_;
  bool uses_built_images_ = false;
  bool uses_task_network_ = false;
};

}  // namespace cluster::pools
