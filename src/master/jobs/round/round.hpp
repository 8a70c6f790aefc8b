// A round of placement: one pass over the waiting jobs. The dispatcher picks the next stage, the
// chooser its agent, and the placer claims the resources. Then preemption makes room for the rest.
// These objects last for one round, and share this one.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "api/scheduler/client_core.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/group_rooms.hpp"
#include "master/jobs/parts.hpp"
#include "master/jobs/round/array_shares.hpp"

namespace cluster::jobs {

// A task whose resources are claimed. Whoever cannot launch it returns them.
struct JobLaunch {
  AgentId agent;
  TaskSpec task;
  Account account;
  std::vector<Reservation> reserved{};  // The part of the task's resources that is reserved.
};

// Launches that may begin only when it is stored where the volumes of their instances are.
struct FirstLaunches {
  SetDocument homes;
  std::vector<JobLaunch> launches;
};

struct JobEffects {
  std::vector<scheduler::ClientCall> now;  // To be made immediately and in order.
  std::vector<JobLaunch> launches;
  std::vector<FirstLaunches> first_launches;
  std::vector<Eviction> evictions;
  std::vector<AgentId> withdrawn;  // Frameworks' offers of these agents have to be taken back.
};

struct Round {
  void wake_at(Time at) { next = std::min(next, at); }
  // A round proposes one change of each project's groups, whose commit begins another round.
  bool awaits_group_commit(const StageSpec& stage) const {
    return groups.contains(stage.settings.project) && lacks_group_home(parts.state, stage.settings);
  }

  Parts& parts;
  const Market& market;
  JobEffects& effects;
  const Time now;
  GroupRooms group_rooms{parts.state,      parts.rooms,  parts.ledger,
                         market.allocator, parts.groups, parts.wall};
  ArrayShares array_shares{};
  std::map<std::string, SetDocument> groups{};  // At most one change of each co-location document.
  Time next = time_never;                       // When another round may place what still waits.
  std::size_t placed = 0;                       // Instances.
  // Classes that were blocked, and jobs that were refined, after an attempt.
  std::size_t settled = 0;
};

}  // namespace cluster::jobs
