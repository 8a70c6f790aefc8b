// Stops the instances of a project that a migration has fenced. The service's record stays as it
// is, so they return when the fence is lifted.
#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/project_names.hpp"
#include "master/controllers/services/round.hpp"
#include "master/state/project_gate.hpp"

namespace cluster::services {

void ServiceCore::on_migration(Time now, const std::string& document) {
  for (auto& [name, live] : services_) {
    if (registry::is_migration_of(document, name)) wake(live, now);
  }
}

void ServiceCore::stop_fenced(Round& round) {
  round.live.desired = 0;
  if (round.live.instances == 0) return;
  // Its dependents stop first, because they may have something left to write.
  for (const auto& [name, other] : services_) {
    if (project_of_name(name) != project_of_name(round.name) || other.instances == 0 ||
        !other.stored || other.stored->versions.empty())
      continue;
    if (std::ranges::count(other.stored->versions.back().settings.depends_on, round.name) > 0)
      return round.wake(round.at.now + tuning_.settle_interval);
  }
  for (const auto& [version, now] : round.versions) {
    std::vector<std::uint32_t> wanted;
    for (const Instance& one : now.all) {
      if (one.is_wanted) wanted.push_back(one.index);
    }
    if (!wanted.empty()) return propose(round, want(now, std::move(wanted), false, round.at.wall));
  }
  // No other instance takes over, so `stop_delay` would only prolong the outage.
  for (const auto& [version, now] : round.versions) {
    if (now.job->spec.stages.front().settings.stop_delay == Duration::zero()) continue;
    for (const Instance& one : now.all) {
      if (kill(round, now, one.index)) return;
    }
  }
}

}  // namespace cluster::services
