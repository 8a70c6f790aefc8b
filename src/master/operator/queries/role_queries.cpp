#include "master/operator/queries/role_queries.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "master/operator/queries/agents_of_view.hpp"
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

// Summarizes the open tasks of a chunk.
struct HeldInChunk {
  // These adjacent tasks have the same role and resources.
  struct Run {
    const TaskRecord* first = nullptr;
    std::uint32_t tasks = 0;
  };

  void add(const TaskRecord& task) {
    if (is_terminal(task.status.state)) return;
    if (!task.details->reserved.empty()) reserving.push_back(&task);
    if (runs.empty() || !has_same_stage(*runs.back().first, task) ||
        runs.back().first->resources != task.resources)
      runs.push_back({.first = &task});
    ++runs.back().tasks;
  }
  static bool has_same_stage(const TaskRecord& a, const TaskRecord& b) {
    if (a.key.framework != b.key.framework) return false;
    if (!a.job || !b.job) return !a.job && !b.job;
    return a.job->job == b.job->job && a.job->stage == b.job->stage;
  }

  std::vector<Run> runs;
  std::vector<const TaskRecord*> reserving;
};

// Has what `roles_of` reads of a view. Of the tasks, it needs only those that use reservations.
struct TablesForRoles {
  explicit TablesForRoles(const ClusterView& state)
      : roles(state.roles), frameworks(state.frameworks), agents(state.agents) {
    state.tasks.for_each_summary<HeldInChunk>([&](const HeldInChunk& part) {
      for (const TaskRecord* task : part.reserving) tasks.emplace_back(task->key, *task);
    });
  }

  const decltype(ClusterView::roles)& roles;
  const decltype(ClusterView::frameworks)& frameworks;
  const decltype(ClusterView::agents)& agents;
  std::vector<std::pair<const TaskKey&, const TaskRecord&>> tasks;
};

}  // namespace

HeldByRole held_by_role(const View& view) {
  HeldByRole held;
  const TaskRecord* last = nullptr;
  Holdings* of_last = nullptr;
  view.state.tasks.for_each_summary<HeldInChunk>([&](const HeldInChunk& part) {
    for (const auto& [task, count] : part.runs) {
      if (last == nullptr || !HeldInChunk::has_same_stage(*last, *task)) {
        const StageSpec* stage = registry::stage_of(view.state, task->job);
        of_last = &held[{task->key.framework, stage == nullptr ? "" : stage->settings.role}];
        last = task;
      }
      of_last->add(task->resources, count);
    }
  });
  view.live.tasks.for_each_summary<TaskHolders>([&](const TaskHolders& uncommitted) {
    for (const TaskHolders::One& task : uncommitted.all) {
      // The job of a task is known once its launch is committed.
      if (task.framework != jobs_framework()) held[{task.framework, ""}].add(task.resources);
    }
  });
  return held;
}

wire::RoleRows role_rows(const View& view, const registry::CallerRights& rights) {
  const Amounts total = total_of_agents(view.state);
  wire::RoleRows response;
  for (auto& [name, row] : roles_of(TablesForRoles(view.state), held_by_role(view))) {
    if (!rights.sees_role(name)) continue;
    row.share = share_of(row.used, total);
    if (view.live.stored.contains(name)) row.stored = view.live.stored.at(name);
    response.rows.push_back(std::move(row));
  }
  return response;
}

}  // namespace cluster::operators
