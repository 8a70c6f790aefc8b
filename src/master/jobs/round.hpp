// The working data of one round of placement.
#pragma once

#include "master/jobs/array_shares.hpp"
#include "master/jobs/compared_agents.hpp"
#include "master/jobs/core.hpp"
#include "master/jobs/group_rooms.hpp"
#include "master/jobs/streak.hpp"

namespace cluster::jobs {

// One pass over the jobs.
struct JobCore::Round {
  const Market& market;
  JobEffects& effects;
  // A stage stays starved only if this round checks it, because no later round sees these changes.
  std::set<StageKey> were_starved;
  GroupRooms group_rooms;
  // The stages of which more may be placed. The first one comes last. Launches only make them
  // fewer.
  std::map<JobQueueKey, std::vector<std::size_t>> open{};
  ComparedAgents agents{};
  std::vector<const AgentRecord*> gang{};  // Has the places of a gang that is not complete yet.
  Time next = time_never;                  // When another round may place what still waits.
  std::size_t placed = 0;                  // Instances.
  // Instances that have not had their volumes on the chosen agents, by service.
  struct Newcomers {
    std::vector<VolumeHome> homes{};
    std::vector<JobLaunch> launches{};
  };
  std::map<std::string, Newcomers> newcomers{};
  std::map<std::string, SetDocument> groups{};  // At most one change of each co-location document.
  Resources published{};  // The published ports within `port_span`, which grows as needed.
  std::optional<Interval> port_span{};
  std::map<StageKey, Streak> streaks{};
  std::set<AgentId> former_agents{};  // The instances that are being restarted have run there.
  std::map<StageKey, std::vector<std::string>> needs{};
  std::size_t settled =
      0;  // Classes that were blocked, and jobs that were refined, after an attempt.
  std::map<JobClass, Blockage> preempting{};      // These get a place only if other tasks end.
  std::map<JobClass, std::size_t> with_places{};  // The value of `placed` when some were found.
  ArrayShares array_shares{};
};

// An instance for which resources are claimed.
struct JobCore::Place {
  StageKey stage;
  InstanceRef instance;
  std::uint32_t attempt = 0;
  JobLaunch launch;
};

}  // namespace cluster::jobs
