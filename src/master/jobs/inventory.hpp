// The inventory has the waiting instances, the free resources and the ledger. All other parts of
// the job scheduler work on it. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "base/reasons/statement.hpp"
#include "master/jobs/bookings/bookings.hpp"
#include "master/jobs/homes.hpp"
#include "master/jobs/instances.hpp"
#include "master/jobs/rooms.hpp"

namespace cluster::jobs {

struct JobTuning {
  // The interval between repeated kills.
  Duration kill_interval = std::chrono::seconds(2);
  // How long an instance of a service waits for an agent that runs fewer instances.
  Duration spread_wait = std::chrono::seconds(1);
  Duration trial_interval = std::chrono::milliseconds(200);
  // Room is held for a job that has got none for so long, however small the tasks of others are.
  Duration starving_after = std::chrono::minutes(5);
  // About so many launches may be in progress, which is less than the master accepts. Others follow
  // when half of them are committed.
  std::size_t launching_max = 8'000;
  // A task takes less time to launch than its reports take to handle. So no round begins while more
  // messages of agents wait: tasks that have long ended would pile up in the state. The wait is
  // limited, because one agent could otherwise keep all others without work.
  std::size_t backlog_max = 1'000;
  Duration backlog_wait_max = std::chrono::seconds(5);
  // A new core reads so many jobs at a time, and places nothing before it knows all.
  std::size_t loaded_at_once = SIZE_MAX;
  // Room is gathered for so many classes of services at a time, and for as many of batches.
  std::size_t gathering_max = 16;
};

struct Inventory {
  const JobSpec& job_of(const StageKey& key) const { return instances.record(key.first).spec; }
  const StageSpec& spec_of(const StageKey& key) const { return job_of(key).stages[key.second]; }
  const StageProgress& progress_of(const StageKey& key) const {
    return instances.jobs().at(key.first).stages[key.second];
  }
  std::uint32_t count_waiting(const StageKey&) const;  // 0 if the job has ended.
  // Says what keeps the stage from all agents, such as a missing secret; empty if nothing does.
  reasons::Statement launch_obstacle(const StageKey&) const;

  // These are valid until the state changes.
  Filters filters_of(const StageKey&) const;
  // `with_all`: also agents where nothing is free, which only some stages need. `only`: no others
  // than these, if there are any.
  StageAgents agents_of(const StageKey&, bool with_all, const std::set<AgentId>& only = {});
  // Returns the job's running executors that the stage names, one for each agent.
  Executors executors_of(const StageKey&) const;

  master::PortQuota port_quota_of(const StageKey&, const Market&, const AgentId& = {}) const;
  // These say why the role may not have the stage's next launch on any agent; empty if it may.
  std::string refusal_of_ports(const StageKey&, const Market&) const;
  std::string why_limit_is_held(const StageKey&, const Allocator&) const;

  const ClusterState& state;
  const JobTuning tuning;
  const Time begun;  // When this leader began.
  const WallTime begun_wall;
  WallTime wall = begun_wall;  // That of the last round.
  JobInstances instances{state};
  const Homes homes{state};
  Rooms rooms{tuning.trial_interval};
  Ledger ledger = ledger_of_bookings(state);
};

}  // namespace cluster::jobs
