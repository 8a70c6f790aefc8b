#include "master/operator/queries/view_counts.hpp"

#include <algorithm>

#include "api/model/task_counts.hpp"
#include "master/operator/queries/agents_of_view.hpp"
#include "master/operator/queries/tasks_of_view.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {
namespace {

constexpr std::string_view evicted_state = "evicted";

std::string_view counted_state_of(const KnownTask& task) {
  const bool is_evicted =
      task.status->state == TaskState::failed && task.status->reason == "evicted";
  return is_evicted ? evicted_state : std::string_view(to_string(task.state()));
}

void add_state_counts(CountsByState& sums, const CountsByState& more) {
  for (const auto& [state, count] : more) sums[state] += count;
}

struct ReportedStates {
  void add(const master::LivingTask& task) {
    if (task.committed && task.latest) ++counts[counted_state_of({.status = &*task.latest})];
  }
  CountsByState counts;
};

// A task has the state of its agent's report, or is staging without one, unless its record is
// marked.
CountsByState count_task_table(const View& view) {
  CountsByState counts;
  view.live.tasks.for_each_summary<ReportedStates>(
      [&](const ReportedStates& part) { add_state_counts(counts, part.counts); });
  for (const TaskRecord* record : marked_tasks(view)) {
    const TaskStatus* status = &record->status;
    const master::LivingTask* living = view.live.tasks.get(record->key);
    if (living != nullptr && living->committed && living->latest) {
      status = &*living->latest;
      --counts[counted_state_of({.status = status})];
    }
    ++counts[counted_state_of({.record = record, .status = status})];
  }
  std::uint64_t unreported = view.state.tasks.size();
  for (const auto& [state, count] : counts) unreported -= std::min(unreported, count);
  counts[to_string(TaskState::staging)] += unreported;
  std::erase_if(counts, [](const auto& one) { return one.second == 0; });
  return counts;
}

}  // namespace

void JobTally::add(const JobRecord& job) {
  ++shown[state_text(job)];
  ++stored[job.is_skipped ? state_text(job) : std::string_view(to_string(job.state))];
  if (job.state == JobState::active) waiting_tasks += cluster::count_tasks(job).waiting;
  if (cluster::has_failed(job)) failed.push_back(&job);
}

std::vector<const JobRecord*> jobs_visible_in(const View& view,
                                              const registry::CallerRights& rights,
                                              const std::string& project) {
  const bool sees_all = rights.allows(Right::view, {});
  const std::string prefix = id_prefix_of_project(project);
  std::vector<const JobRecord*> jobs;
  for (auto at = view.state.jobs.lower_bound(JobId(prefix)); at != view.state.jobs.end(); ++at) {
    const JobRecord& job = (*at).second;
    if (!job.spec.id.value().starts_with(prefix)) break;
    if (!project.empty() && !is_in_project(project, job.spec.id.value())) continue;
    if (sees_all || rights.allows(Right::view, registry::object_of(job.spec))) jobs.push_back(&job);
  }
  return jobs;
}

JobTally tally_jobs(const View& view, const registry::CallerRights& rights,
                    const std::string& project) {
  JobTally tally;
  if (!project.empty() || !rights.allows(Right::view, {})) {
    for (const JobRecord* job : jobs_visible_in(view, rights, project)) tally.add(*job);
    return tally;
  }
  view.state.jobs.for_each_summary<JobTally>([&](const JobTally& part) {
    add_state_counts(tally.shown, part.shown);
    add_state_counts(tally.stored, part.stored);
    tally.waiting_tasks += part.waiting_tasks;
    tally.failed.insert(tally.failed.end(), part.failed.begin(), part.failed.end());
  });
  return tally;
}

CountsByState count_launched_tasks(const View& view, const registry::CallerRights& rights,
                                   const std::string& project) {
  const TasksOfView tasks(view, rights);
  const bool is_whole = project.empty() && tasks.sees_all();
  CountsByState counts = is_whole ? count_task_table(view) : CountsByState();
  tasks.each({.waiting = false, .launched = !is_whole, .project = project},
             [&](const KnownTask& task) {
               ++counts[counted_state_of(task)];
               return true;
             });
  return counts;
}

wire::SummaryAnswer cluster_summary(const View& view, const wire::GetSummary& request,
                                    const registry::CallerRights& rights) {
  wire::SummaryAnswer summary;
  const AgentsOfView agents(view, rights);
  for (const AgentOfView& agent : agents.all()) wire::add_to_summary(summary, agents.row(agent));
  for (const auto& [state, count] : count_launched_tasks(view, rights, request.project))
    summary.tasks[std::string(state == evicted_state ? "failed" : state)] += count;
  const JobTally jobs = tally_jobs(view, rights, request.project);
  for (const auto& [state, count] : jobs.shown) summary.jobs.emplace(state, count);
  if (jobs.waiting_tasks > 0) summary.tasks["waiting"] = jobs.waiting_tasks;
  return summary;
}

}  // namespace cluster::operators
