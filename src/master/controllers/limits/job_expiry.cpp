#include "master/controllers/limits/job_expiry.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "api/model/job_ages.hpp"
#include "api/model/project.hpp"
#include "cluster/project_names.hpp"
#include "master/state/job_files.hpp"

namespace cluster::master {
namespace {

constexpr int job_age_marks_max = 168;
constexpr Duration job_age_step_min = std::chrono::seconds(1);
constexpr Duration job_age_step_max = std::chrono::minutes(10);  // A failover loses up to this.

// Without these jobs, an application would repeat the batches whose success it has not noted.
std::vector<std::string> jobs_still_referenced(const ClusterState& state) {
  std::set<std::string> jobs;
  for (const auto& project : documents::projects.all(state)) {
    for (const auto& [key, note] : project->notes) {
      if (project->is_removed || !note.starts_with("batch ")) continue;
      jobs.insert(qualified_name(project->name, note.substr(note.rfind(' ') + 1)));
    }
  }
  std::erase_if(jobs, [&](const std::string& id) { return state.find(JobId(id)) == nullptr; });
  return {jobs.begin(), jobs.end()};
}

void add_job_age(JobAgesRecord& ages, Duration passed, const ClusterState& state) {
  for (JobAgeMark& mark : ages.marks) {
    mark.age += passed;
    if (mark.age >= ages.age_max) ages.expired_before = mark.position;
  }
  const auto is_expired = [&](const JobAgeMark& mark) { return mark.age >= ages.age_max; };
  if (std::erase_if(ages.marks, is_expired) > 0) ages.spared = jobs_still_referenced(state);
  if (ages.marks.empty() || ages.marks.back().age >= ages.age_max / job_age_marks_max)
    ages.marks.push_back({.position = state.applied().next().value()});
}

}  // namespace

JobExpiry::JobExpiry(ControllerContext& context)
    : context_(context), counted_until_(context.host.now()) {
  context_.keys.wake("ages");
}

void JobExpiry::reconcile(const std::string& key, const ControllerTurn& turn) {
  const ClusterState& state = context_.state;
  const auto change = [&](JobAgesRecord& ages) {
    if (context_.surroundings.job_age_max > Duration::zero())
      ages.age_max = context_.surroundings.job_age_max;
    const Duration step =
        std::clamp(ages.age_max / job_age_marks_max, job_age_step_min, job_age_step_max);
    if (turn.at.now >= counted_until_ + step) {
      const Duration passed = turn.at.now - std::exchange(counted_until_, turn.at.now);
      if (!state.jobs().empty() || registry::may_lack_young_jobs(state))
        add_job_age(ages, std::chrono::floor<std::chrono::milliseconds>(passed), state);
    }
    context_.keys.wake(key, counted_until_ + step);
  };
  if (auto write = documents::job_ages.update(state, {}, change, turn.at.wall))
    context_.commit(key, *std::move(write));
}

}  // namespace cluster::master
