// The free resources of the agents, as the job scheduler sees them in a round. They are updated
// with what has changed, because there may be ten thousand agents and a round every few
// milliseconds.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "cluster/allocator.hpp"
#include "master/jobs/fit/stage_agents.hpp"
#include "master/port_quota.hpp"

namespace cluster::master {
class ReservedUse;
class VolumeReports;
}  // namespace cluster::master

namespace cluster::jobs {

// The features that agents have reported.
using FeaturesOfAgents = std::map<AgentId, Shared<std::vector<AgentFeature>>>;

// Describes an agent beside its resources.
struct AgentFacts {
  Shared<std::vector<AgentFeature>> features{};
  bool has_problem = false;  // Other agents are preferable.
  bool is_connected = false;
  bool can_evict = false;  // It is connected, and ends tasks to make room for others.
  // One user's tasks may have caused the problem. Trials would let them crowd out all others.
  bool skips_trials = false;
};

// The resources that can be claimed, and the agents as their master knows them.
struct Market {
  Allocator& allocator;
  std::function<AgentFacts(const AgentId&)> facts_of;
  // False: the round has taken long, and the rest can wait for the next one.
  std::function<bool()> has_time = [] { return true; };
  const master::VolumeReports* volumes = nullptr;  // Null: no agent has reported any.
  master::ReservedUse* reserved = nullptr;         // Null: jobs get no reserved resources.
  // These are empty where no framework gets offers.
  master::OfferedPorts offered_ports{};
  std::function<std::vector<Grant>()> overdue_offers{};
};

class Rooms {
 public:
  // An agent with a problem gets one task in this time, which shows whether others could start.
  explicit Rooms(Duration trial_interval) : trial_interval_(trial_interval) {}

  // Returns the agents whose free resources have changed since the last call or round.
  std::set<AgentId> collect(Allocator&);
  // Begins a round: takes what has changed, and opens the rooms that the last round has closed.
  void begin(Time now, const Market&);

  // Returns null if nothing is free on the agent. Valid until the next round.
  AgentRoom* find(const AgentId&);
  const AgentRoom* find(const AgentId&) const;
  std::map<AgentId, AgentRoom>& all() { return rooms_; }
  // The rooms in the order of their free cpus, the most first, and then of their agents.
  using ByCpus = std::map<std::pair<Scalar, AgentId>, AgentRoom*>;
  // For a best-effort stage it has only the rooms with reclaimed capacity, if one is the emptiest.
  const ByCpus& by_cpus(const StageSpec&) const;
  const std::set<AgentId>& touched() const { return touched_; }  // Changed before this round.
  // True if this much is free on an agent where less may have been free in the last round.
  bool has_new(const Resources& need, bool may_reclaim);
  bool has_new(const StageSpec&);
  // True if no agent has this much free.
  bool is_full_for(const Resources& need, bool may_reclaim);
  bool is_full_for(const StageSpec&);
  // Returns the agents with free reservations that jobs may use.
  const std::set<AgentId>& with_reserves() const { return with_reserves_; }

  // These two take the unreserved part of a task, and read the reservations from the market.
  void take(Time now, const AgentId&, const Resources&, const Market&);
  void give_back(const AgentId&, const Resources&, const Market&);
  // Takes over what is free on the agent after a reservation was released or restored.
  void refresh(const AgentId&, const Market&);
  void close(const AgentId&);  // The agent gets no further task in this round.
  void reopen(AgentRoom&);     // The caller had closed it for one choice.
  // Returns when an agent with a problem may get its next task.
  Time next_trial() const;

  // Returns null if nothing is known of the agent.
  const std::vector<AgentFeature>* features_of(const AgentId&) const;

 private:
  void update_reserves(const AgentId&, AgentRoom&, const Market&);
  bool fits_with_reserves(const StageSpec&) const;
  void on_grown(const AgentRoom&);
  void rank(const AgentId&, AgentRoom&, Scalar cpus_before);
  void update_best_effort(const AgentId&, AgentRoom&, const Allocator&);

  const Duration trial_interval_;
  std::map<AgentId, AgentRoom> rooms_;  // Only those with free resources.
  FeaturesOfAgents features_;
  ByCpus by_cpus_;
  ByCpus by_best_effort_cpus_;
  std::map<AgentId, Resources> collected_;  // For the next round.
  std::set<AgentId> touched_;
  std::set<AgentId> with_reserves_;
  std::set<AgentId> changed_;       // Since the last round.
  std::set<AgentId> closed_;        // In this round.
  std::map<AgentId, Time> trials_;  // When agents with a problem may get their next task.
  using Misses = std::array<std::vector<Resources>, 2>;  // The second is for best-effort tasks.
  Misses too_much_;  // No agent has one of these free. None contains another one.
  Misses not_new_;   // The same for the agents in `changed_`.
};

}  // namespace cluster::jobs
