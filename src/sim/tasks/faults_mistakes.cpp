// Faults that mislead the masters: all agents are cut off, an agent is cloned, or the masters are
// restored from an old backup.
#include <algorithm>
#include <memory>

#include "sim/tasks/faults.hpp"

namespace cluster::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool TaskFaults::are_agents_connected() {
  const SimMaster* leader = cluster_.leader();
  return leader != nullptr && std::ranges::all_of(cluster_.agents(), [&](const SimAgent& agent) {
           return agent.is_deleted || leader->core->is_connected(agent.disk.identity.agent);
         });
}

void TaskFaults::blackout() {
  if (is_blacked_out_ || !are_agents_connected()) return;
  is_blacked_out_ = true;
  Random& random = world_.random();
  const SimMaster* only =
      cluster_.masters().size() > 1 && random.chance(1, 3) ? cluster_.leader() : nullptr;
  coverage_.count(only != nullptr ? "the leader lost all agents" : "all agents were cut off");
  cluster_.cut_agents_off(only);
  const Duration time = only != nullptr ? seconds(6) : between(random, seconds(2), seconds(6));
  world_.after(time * plan_.pace, [this, only, terms = cluster_.terms()] {
    is_blacked_out_ = false;
    if (!times_.is_on()) return;
    network_.heal();
    if (only == nullptr || !cluster_.checker().expects_survival()) return;
    if (cluster_.terms() > terms) return coverage_.count("a leader without agents was replaced");
    if (are_agents_connected()) return coverage_.count("homes carried all agents to the leader");
    cluster_.checker().violated(only->name + " leads without agents, although they reach others");
  });
}

// The original may be down or cut off meanwhile, so either of the two can end up holding the id.
void TaskFaults::clone_agent() {
  const SimMaster* leader = cluster_.leader();
  const SimAgent& original = any_agent();
  if (leader == nullptr) return;
  coverage_.count("an agent was cloned");
  SimAgent& clone = cluster_.clone(original);
  world_.after(between(world_.random(), milliseconds(500), seconds(8)), [this, &clone] {
    const bool holds_id = clone.driver->core().registrations() > 0;
    coverage_.count(holds_id ? "a clone took over" : "a clone was kept out");
    cluster_.fail_machine(clone);
  });
}

void TaskFaults::back_up_and_restore() {
  const SimMaster* leader = cluster_.leader();
  if (has_backup_ || leader == nullptr) return;
  has_backup_ = true;
  const auto backup = std::make_shared<MastersBackup>(cluster_.back_up());
  world_.after(between(world_.random(), plan_.restore / 4, plan_.restore * 2), [this, backup] {
    if (!times_.is_on()) return;
    coverage_.count("the masters were restored from an old backup");
    cluster_.restore(*backup);
  });
}

}  // namespace cluster::sim
