// Divides what is on an evacuated agent into volume sets, and finds the tasks that use each. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "master/controllers/services/evacuation/facts.hpp"

namespace cluster::services {

// Everything in the cluster that mounts a persistent volume or has a co-location group.
struct VolumeUsers {
  explicit VolumeUsers(const ClusterState&);

  std::vector<const JobRecord*> jobs;  // Ended ones are included, because they may be retried.
  std::vector<JobSpec> scheduled;
  std::map<std::string, ServiceRecord> services;
  std::vector<std::string> with_homes;  // Names services, which may have been removed.
};

// A task that runs with a set, or will.
struct SetMember {
  const JobSpec* job = nullptr;
  std::size_t stage = 0;
  std::uint32_t instance = 0;
};

// `source` has the resources of their present agent, and `sum` is needed besides.
VolumeSetDemand demand_of_members(const std::vector<SetMember>&, const Resources& source,
                                  Resources sum);

struct SurveyedSet {
  VolumeSet set{};  // It has only its names and its demand.
  std::vector<SetMember> members{};
  std::string obstacle{};  // Says why it must not be copied now.
};

// Leaves out the sets whose moves are committed. A set that has a target is never divided.
std::vector<SurveyedSet> survey_agent(const EvacuationFacts&, const VolumeUsers&,
                                      const PlannedSets&, const AgentRecord&);

// True if the instances of an ordered service mount further local volumes, and so move in sets.
bool shares_volumes(const JobSpec&);

// Returns the open tasks on the agent that use a part of the set.
std::vector<const TaskRecord*> tasks_of_set(const ClusterState&, const AgentId&, const VolumeSet&);

}  // namespace cluster::services
