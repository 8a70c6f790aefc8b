// Runs the job scheduler on a copy of the state, with machines that are yet to come or go. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "master/controllers/pools/packer.hpp"
#include "master/controllers/pools/workload.hpp"
#include "master/controllers/services/plans/simulation.hpp"

namespace cluster::pools {

class Forecast {
 public:
  explicit Forecast(const Workload&);  // The workload must outlive this object.

  const ClusterState& state() const { return simulation_.state(); }
  Resources free_on(const AgentId& agent) const { return simulation_.allocator().available(agent); }

  // Each of these three lets the scheduler place what it can.
  // Closes the agents, and lets the instances that a drain would move wait for another place.
  void vacate(const std::set<AgentId>&);
  // Adds machines one after another, as real ones join. The scheduler would spread tasks over
  // machines that appear together, and leave no room for large ones.
  std::vector<AgentId> add(const std::vector<const Offer*>&);
  void open(const AgentId&);
  void close(const AgentId&);

  // Returns the tasks that still wait, and that another machine could help. A co-location group
  // counts as one task. They are valid until the next call.
  std::vector<Need> needs();
  jobs::GroupDemands incomplete_groups() const;
  bool has_waiting(const JobId&) const;
  // True if the job has got a place on an added machine.
  bool awaits_machine(const JobId& job) const { return on_added_.contains(job); }
  // Describes the tasks that have started on the agent: "3 tasks of web". Empty: none has.
  std::string started_on(const AgentId&) const;
  bool has_started(const AgentId&, const JobId&) const;

 private:
  void run(Duration);
  void submit(const jobs::SetDemand&);
  void release_homes(const std::set<AgentId>&);
  void retire_if_replaced(const JobRef&, const ServiceRecord&);
  std::uint32_t within_quota(const StageSpec&, std::uint32_t tasks,
                             std::map<std::string, Resources>& used) const;
  std::uint32_t missing_for_gang(const StageSpec&, std::uint32_t members) const;

  const Workload& workload_;
  planner::Simulation simulation_;
  jobs::GroupDemands groups_;  // The latest `needs` refer to them.
  std::set<AgentId> added_;
  std::set<JobId> on_added_;
  std::map<AgentId, std::map<JobId, std::size_t>> started_;
};

}  // namespace cluster::pools
