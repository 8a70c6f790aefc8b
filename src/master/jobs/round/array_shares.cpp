#include "master/jobs/round/array_shares.hpp"

#include "api/model/job.hpp"
#include "base/reasons/reasons.hpp"
#include "master/state/shared_limits.hpp"
#include "master/state/teams.hpp"

namespace cluster::jobs {
namespace {

std::int64_t launched_by_team(const ClusterState& state, const JobInstances& instances,
                              const std::string& team) {
  const auto is_its = [&](const std::string& role) {
    return role.starts_with(team) && registry::team_of_role(state.tables(), role) == team;
  };
  std::int64_t count = 0;
  const HeldByOwner& held = state.held_by_owner();
  for (auto at = held.lower_bound({jobs_framework(), team}); at != held.end(); ++at) {
    const auto& [framework, role] = at->first;
    if (framework != jobs_framework() || !role.starts_with(team)) break;
    if (is_its(role)) count += at->second.tasks;
  }
  for (const auto& [task, instance] : instances.launches()) {
    const JobRecord* job = state.find(instance.job);
    if (job != nullptr && is_its(role_of(job->spec.stages[instance.stage]))) ++count;
  }
  return count;
}

}  // namespace

reasons::Statement ArrayShares::refusal(const ClusterState& state, const JobInstances& instances,
                                        const StageSpec& stage) {
  constexpr auto limit = registry::SharedLimit::tasks;
  last_ = nullptr;
  if (!is_array(stage)) return {};
  const std::string team = registry::team_of_role(state.tables(), role_of(stage));
  if (team.empty()) return {};
  const auto all = static_cast<std::int64_t>(state.open_tasks() + instances.launching_count());
  const std::int64_t share = registry::team_share(state, limit, team);
  if (all < share) return {};
  if (all >= registry::limit_for_teams(state, limit)) return reasons::limit_reserved("tasks");
  const auto [left, is_new] = left_.try_emplace(team);
  if (is_new) left->second = share - launched_by_team(state, instances, team);
  last_ = &left->second;
  if (left->second > 0) return {};
  return reasons::share_exceeded("team " + registry::team_record(state.tables(), team).name, share,
                                 "tasks");
}

}  // namespace cluster::jobs
