// Chooses the agent for an instance. fit/stage_agents.hpp ranks the candidates.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "master/jobs/fit/compared_agents.hpp"
#include "master/jobs/round/round.hpp"
#include "master/jobs/round/streak.hpp"

namespace cluster::jobs {

class Chooser {
 public:
  explicit Chooser(Round& round) : round_(round), parts_(round.parts) {}

  // Returns the agent for an instance that has no home, or null if there is none yet.
  const AgentRecord* choose_anywhere(const StageKey&, const JobRecord&, std::uint32_t index,
                                     const std::vector<AgentRoom*>& excluded);
  // Returns the agent with an instance's volumes, or null if the instance cannot run there now.
  // Rules about other tasks say where an instance begins, and not whether it finds its data again.
  const AgentRecord* choose_home(const StageKey&, const AgentId& home);

  ComparedAgents& compared() { return compared_; }
  // Has the places of a gang that is not complete yet.
  std::vector<const AgentRecord*>& gang() { return gang_; }
  // The instances that are being restarted have run there, so they wait for no better agent.
  void set_former_agents(std::set<AgentId> agents) { former_agents_ = std::move(agents); }

 private:
  const AgentRecord* choose(const StageKey&, bool may_wait = true);
  const AgentRecord* choose_emptiest(const StageKey&);
  const AgentRecord* choose_apart_from(const AgentId& avoided, const StageKey&);
  const AgentRecord* choose_only(const AgentId&, const StageKey&);
  bool has_rules(const JobSpec&, const StageSpec&) const;
  const AgentRecord* find_fitting(const StageKey&, const AgentId&, const AgentRoom&);
  void open_again(AgentRoom&, const StageKey&);

  Round& round_;
  Parts& parts_;
  ComparedAgents compared_;
  std::map<StageKey, Filters> filters_;
  std::map<StageKey, Streak> streaks_;
  std::vector<const AgentRecord*> gang_;
  std::set<AgentId> former_agents_;
};

}  // namespace cluster::jobs
