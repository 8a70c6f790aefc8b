// Faults that aim at the agents' homes, and the counts which show that a history used homes.
#include <utility>

#include "sim/tasks/faults.hpp"
#include "sim/tasks/homes.hpp"

namespace cluster::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

void TaskFaults::disturb_home() {
  if (world_.now() < next_home_fault_ || cluster_.leader() == nullptr) return;
  SimMaster* home = home_of(cluster_, any_agent());
  if (home == nullptr || !home->is_up || home->core != nullptr) return;
  Random& random = world_.random();
  const HomeFault fault = home_faults.at(random.below(home_faults.size()));
  const Duration time = between(random, milliseconds(5), seconds(3)) * plan_.pace;
  next_home_fault_ = world_.now() + time + seconds(1) * plan_.pace;
  coverage_.count(path_of(fault));
  inject(fault, world_, network_, cluster_, *home, time);
  if (home->is_up) return;
  crashes_ += 1;
  world_.after(time, [this, home] { start(*home); });
}

void TaskFaults::count_homes() {
  for (const SimAgent& agent : cluster_.agents()) {
    const SimMaster* home = home_of(cluster_, agent);
    if (home == nullptr) continue;
    const Registration now{.home = home,
                           .term = agent.driver->core().identity().term,
                           .connections = network_.connections(agent.process.id)};
    const Registration last = std::exchange(registrations_[agent.process.id], now);
    if (last.home == home && last.term == now.term) continue;
    const SimMaster* leader = cluster_.leader();
    if (leader != nullptr && leader != home && leader->core->term() == now.term) {
      coverage_.count("an agent had a follower as its home");
    }
    if (last.connections != now.connections) continue;
    coverage_.count(last.home == home ? "an agent reached a new leader through its home"
                                      : "an agent changed its home without a new connection");
  }
}

}  // namespace cluster::sim
