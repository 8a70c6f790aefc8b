#include "master/operator/queries/role_queries.hpp"

#include <algorithm>
#include <cstdint>

#include "master/state/job_lookup.hpp"

namespace cluster::operators {
namespace {

double share_of(const Resources& used, const Amounts& total) {
  double share = 0;
  for (const auto& [name, amount] : total) {
    if (amount > Scalar()) {
      share = std::max(share, used.scalar(name).to_double() / amount.to_double());
    }
  }
  return share;
}

}  // namespace

HeldByRole held_by_role(const View& view) {
  HeldByRole held;
  // Most tasks of one framework or job share the text of its id, whose address finds their sum.
  using Owner = std::pair<const std::string*, std::uint32_t>;
  std::map<Owner, Holdings*> known;
  Owner last{};
  Holdings* of_last = nullptr;
  for (const auto& [key, task] : view.state.tasks) {
    if (is_terminal(task.status.state)) continue;
    const Owner owner = task.job ? Owner(&task.job->job.value(), task.job->stage)
                                 : Owner(&key.framework.value(), 0);
    if (of_last == nullptr || owner != last) {
      const auto [place, is_new] = known.try_emplace(owner, nullptr);
      if (is_new) {
        const StageSpec* stage = registry::stage_of(view.state, task.job);
        place->second = &held[{key.framework, stage == nullptr ? "" : stage->settings.role}];
      }
      last = owner;
      of_last = place->second;
    }
    of_last->add(task.resources);
  }
  for (const auto& [key, task] : view.live.tasks) {
    // The job of a task is known once its launch is committed.
    const bool is_of_job = key.framework == jobs_framework();
    if (!task.committed && !is_of_job) held[{key.framework, ""}].add(task.resources);
  }
  return held;
}

wire::RoleRows role_rows(const View& view, const registry::CallerRights& rights) {
  const Amounts total = total_of_agents(view.state);
  wire::RoleRows response;
  for (auto& [name, row] : roles_of(view.state, held_by_role(view))) {
    if (!rights.sees_role(name)) continue;
    row.share = share_of(row.used, total);
    if (view.live.stored.contains(name)) row.stored = view.live.stored.at(name);
    response.rows.push_back(std::move(row));
  }
  return response;
}

}  // namespace cluster::operators
