#include "master/planner/quota_notes.hpp"

#include <algorithm>
#include <string>

#include "master/state/disk_quota.hpp"

namespace cluster::planner {
namespace {

// The limit may be a default that the user's file does not show.
void add_memory_note(const Facts& facts, const JobSpec& job, wire::Explanation& answer) {
  const std::string& project = job.stages.front().settings.project;
  if (project.empty()) return;
  const TaskHistory& history = facts.state.history;
  const auto last = std::find_if(history.rbegin(), history.rend(), [&](const TaskRecord& task) {
    return task.job && task.job->job == job.id;
  });
  if (last == history.rend() || last->status.reason != "memory_limit") return;
  const std::string advice =
      "deploy it with more memory (job file: mem; Compose: mem_limit; docker: --memory or "
      "--limit-memory), or after `cluster projects set " +
      project + " --default-resources mem:SIZE`";
  if (std::ranges::count(answer.changes, advice) == 0) answer.changes.push_back(advice);
}

void add_disk_note(const Facts& facts, const JobSpec& job, wire::Explanation& answer) {
  const std::string role = registry::role_over_disk_limit(facts.state, role_of(job));
  const std::string advice = registry::disk_excess_advice();
  if (role.empty() || std::ranges::count(answer.changes, advice) > 0) return;
  answer.reasons.push_back(registry::disk_excess_text(role) +
                           " (`cluster quota show`): tasks that add data are stopped, and new "
                           "batches with volumes cannot write files over 1 MiB");
  answer.changes.push_back(advice);
}

}  // namespace

void add_quota_notes(const Facts& facts, const JobSpec& job, wire::Explanation& answer) {
  add_memory_note(facts, job, answer);
  add_disk_note(facts, job, answer);
}

}  // namespace cluster::planner
